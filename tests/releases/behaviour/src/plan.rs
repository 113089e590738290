//! Generates the test for one random seed. The test either runs a group of four nodes under faults,
//! or makes arbitrary calls on one storage.

use std::collections::VecDeque;

use fastrand::Rng;
use raftcore::{Body, ConfState};

use crate::arguments::{self, IDS};
use crate::call::{Call, LaterCall, NodeCall};
use crate::elections;
use crate::pair::{End, Founding, Pair};
use crate::program::{Program, World};
use crate::random::Choices;
use crate::versions::Version;

/// The situations that must each occur in at least one seed of a comparison. If one never occurs,
/// the test has lost coverage.
pub const REACHED: [&str; 7] = [
    "compactions",
    "membership changes",
    "removed leaders that step down by default",
    "restarts with applied",
    "snapshots restored",
    "vetoes",
    "wrong orders",
];

pub fn play(mut pair: Pair<'_>, seed: u64) -> Result<(), End> {
    if seed == 1 {
        elections::play(&mut pair)?;
    }
    let mut random = Rng::with_seed(seed);
    let options = arguments::options(&mut random, pair.comparison.old);
    // Both versions must write identical entries. But when the current core encodes a membership
    // change, it may add the previous membership. Releases after 0.1.2 do the same, and the test
    // can imitate it for 0.1.2. For older releases, the test encodes each change itself, so that
    // the current core adds nothing.
    let encodes_changes = pair.comparison.old < Version::V0_1_2 || seed.is_multiple_of(5);
    let mut world = World { pair, random, options, encodes_changes, network: VecDeque::new() };
    if seed.is_multiple_of(3) {
        play_storage(&mut world)
    } else {
        Group::found(world, seed % 20 == 7)?.play()
    }
}

/// Makes arbitrary writes to a storage, and then starts a node on that storage.
fn play_storage(world: &mut World<'_>) -> Result<(), End> {
    let members = if world.random.one_in(3) {
        ConfState::default()
    } else {
        arguments::members(&mut world.random)
    };
    let mut program = Program::new(world, 1, members)?;
    for _ in 0..80 {
        let write = arguments::storage_write(&mut world.random, &program.stored);
        program.on_storage(world, write)?;
        let read = arguments::storage_read(&mut world.random, &program.stored);
        program.on_storage(world, read)?;
        if world.random.one_in(4) {
            program.start(world)?;
            if world.pair.comparison.old != Version::V0_1_0 && world.random.one_in(4) {
                program.on_node(world, NodeCall::Later(LaterCall::RecoverLostQuorum))?;
            }
            program.drain(world)?;
            program.on_node(world, NodeCall::Campaign)?;
            program.drain(world)?;
            program.call(world, Call::Stop)?;
        }
    }
    Ok(())
}

struct Group<'a> {
    world: World<'a>,
    programs: Vec<Program>,
    /// The id of the node that is temporarily cut off and receives no messages, if any.
    cut_off: Option<u64>,
    /// Whether the injected faults include damaged messages and misuse of storages.
    is_hostile: bool,
}

impl<'a> Group<'a> {
    /// Creates the group. With `is_mixed`, the group is deliberately misconfigured: two initial
    /// members start from a stored member list, while the third is bootstrapped.
    fn found(mut world: World<'a>, is_mixed: bool) -> Result<Self, End> {
        let founders = &IDS[..if is_mixed { 3 } else { world.random.pick(&[1, 2, 3, 3, 3]) }];
        let bootstraps = !is_mixed && world.random.one_in(2);
        let founding = if bootstraps { Founding::Bootstrap } else { Founding::Stored };
        world.pair.founding = founding(founders.into());
        let mut programs = Vec::new();
        for id in IDS {
            let bootstraps = bootstraps || is_mixed && id == 3;
            let voters = if founders.contains(&id) && !bootstraps { founders } else { &[] };
            let mut program =
                Program::new(&mut world, id, ConfState::with_voters(voters.to_vec()))?;
            program.start(&mut world)?;
            if founders.contains(&id) && bootstraps {
                program.on_node(&mut world, NodeCall::Bootstrap(founders.into()))?;
            }
            programs.push(program);
        }
        let is_hostile = world.random.one_in(3);
        Ok(Self { world, programs, cut_off: None, is_hostile })
    }

    fn play(mut self) -> Result<(), End> {
        (0..300).try_for_each(|_| self.step())
    }

    fn step(&mut self) -> Result<(), End> {
        let world = &mut self.world;
        let leader = self.programs.iter().position(Program::leads);
        let any = world.random.u64(..IDS.len() as u64) as usize;
        let program = &mut self.programs[leader.filter(|_| world.random.one_in(2)).unwrap_or(any)];
        if program.status.is_none() {
            return program.start(world);
        }
        match world.random.u64(..100) {
            0..8 if leader.is_none() => drop(program.on_node(world, NodeCall::Campaign)?),
            0..26 => self.exchange()?,
            26..30 => self.deliver()?,
            30..38 => program.work(world)?,
            38..48 => self.tick_all()?,
            48..74 => {
                let request = request(world);
                program.on_node(world, request)?;
            }
            74..82 => program.compact(world)?,
            82..87 => program.make_checkpoint(world)?,
            87..90 => drop(program.call(world, Call::Stop)?),
            90..93 => self.cut_off = self.cut_off.is_none().then_some(any as u64 + 1),
            93..97 => {
                let call = out_of_order(&mut world.random);
                world.pair.count("wrong orders");
                program.on_node(world, call)?;
            }
            97 if self.is_hostile => {
                let write = arguments::storage_write(&mut world.random, &program.stored);
                program.call(world, Call::Stop)?;
                program.on_storage(world, write)?;
            }
            _ => {
                let read = arguments::storage_read(&mut world.random, &program.stored);
                program.on_storage(world, read)?;
            }
        }
        Ok(())
    }

    fn tick_all(&mut self) -> Result<(), End> {
        for _ in 0..=self.world.random.u64(..3) {
            for program in &mut self.programs {
                program.on_node(&mut self.world, NodeCall::Tick)?;
            }
        }
        Ok(())
    }

    /// Runs a few fault-free rounds, in which every node handles its Readies and every message
    /// arrives.
    fn exchange(&mut self) -> Result<(), End> {
        for _ in 0..=self.world.random.u64(..5) {
            self.programs.iter_mut().try_for_each(|program| program.drain(&mut self.world))?;
            (0..self.world.network.len()).try_for_each(|_| self.deliver())?;
        }
        Ok(())
    }

    /// Delivers the oldest message, or loses, delays, repeats or damages it.
    fn deliver(&mut self) -> Result<(), End> {
        let world = &mut self.world;
        let Some((from, mut message)) = world.network.pop_front() else { return Ok(()) };
        let Some(decoded) = message.decode() else { return Ok(()) };
        let to = decoded.to.get();
        let Some(receiver) = self.programs.get_mut(to as usize - 1) else { return Ok(()) };
        let mut is_lost = self.cut_off == Some(to);
        match world.random.u64(..40) {
            0 => is_lost = true,
            1 | 2 => {
                world.network.push_back((from, message.clone()));
                is_lost |= world.random.one_in(2);
            }
            3 if self.is_hostile => {
                let [first, last, _, _, commit] = arguments::marks(&receiver.stored);
                let marks = [first, last, commit, decoded.term.0];
                message = arguments::damaged(&mut world.random, &message, &marks);
            }
            _ => {}
        }
        if !is_lost {
            receiver.on_node(world, NodeCall::Step(message))?;
        }
        if matches!(decoded.body, Body::Snapshot(_)) && !world.random.one_in(5) {
            let report = NodeCall::ReportSnapshot { to, has_failed: is_lost };
            self.programs[from as usize - 1].on_node(world, report)?;
        }
        Ok(())
    }
}

/// A random call that is allowed on any node at any time.
fn request(world: &mut World<'_>) -> NodeCall {
    let has_later_calls = world.pair.comparison.old != Version::V0_1_0;
    let random = &mut world.random;
    let id = random.u64(1..=5);
    match random.u64(..32) {
        0..8 if world.encodes_changes => NodeCall::ProposeEncodedChange(arguments::change(random)),
        0..8 => NodeCall::ProposeChange(arguments::change(random)),
        8..11 => NodeCall::ReadIndex(arguments::payload(random)),
        11..13 => NodeCall::ProposeMany(
            (0..random.u64(..4)).map(|_| arguments::payload(random)).collect(),
        ),
        13 => NodeCall::TransferLeader(id),
        14 => NodeCall::ReportUnreachable(id),
        15 => NodeCall::ReportSnapshot { to: id, has_failed: random.one_in(2) },
        16 => random.pick(&[NodeCall::Campaign, NodeCall::ForgetLeader]),
        17 => NodeCall::TickQuiesced,
        18..21 => NodeCall::Tick,
        21 if has_later_calls => NodeCall::Later(random.pick(&[
            LaterCall::RecoverLostQuorum,
            LaterCall::ReportSnapshotSending(id),
            LaterCall::RetryAppends,
        ])),
        _ => NodeCall::Propose(arguments::payload(random)),
    }
}

fn out_of_order(random: &mut Rng) -> NodeCall {
    match random.u64(..12) {
        0 => NodeCall::Bootstrap((0..random.u64(..3)).map(|_| random.pick(&IDS)).collect()),
        1 => NodeCall::ApplyChange(arguments::change(random)),
        2 => NodeCall::RepeatResponse,
        3 => random.pick(&[NodeCall::Appended, NodeCall::Applied]),
        4..6 => NodeCall::Persist,
        6..9 => NodeCall::Advance,
        _ => NodeCall::Ready,
    }
}
