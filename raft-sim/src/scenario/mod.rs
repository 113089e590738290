//! Scenario files: commands to a cluster, and the expected outputs.
//!
//! A file ([`Script`]) is a list of directives. A directive is a command with its expected output.
//! [`play`] runs one file, [`Folder`] all files of a folder. The format and the commands are those
//! of the scenarios of etcd's raft, so that the same files test both libraries;
//! `tests/scenarios/README.md` describes them.
//!
//! `Stage::run` maps each scenario command to the function that implements it. There are three
//! families of commands: for a cluster, for membership changes and for quorum decisions. The
//! command name alone identifies the family, so a scenario file can be in any folder.

mod add_nodes;
mod calls;
mod changer;
mod deliver;
mod diff;
mod directive;
mod env;
mod error;
mod folder;
mod node;
mod output;
mod parser;
mod quorum;
mod ready;
mod show;
mod stabilize;
mod tokens;

use std::panic::{self, AssertUnwindSafe};

pub use diff::unified;
pub use folder::{Folder, Report};
pub use parser::{Arg, Directive, ParseError, Script};

use changer::Changer;
use directive::{Failure, Outcome};
use env::Env;

/// The result of running one scenario file.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Played {
    /// The output of each directive (scenario command) that was run.
    pub outputs: Vec<String>,
    /// If the file could not be run to its end, the line number at which it stopped and the reason.
    pub broken: Option<(usize, String)>,
}

/// Runs a scenario from its beginning and returns the outputs. The caller compares them with the
/// expected outputs.
#[must_use]
pub fn play(script: &Script) -> Played {
    let mut stage = Stage::default();
    play_with(script, |directive| stage.run(directive))
}

/// Runs the scenario's commands until one cannot be run or panics.
fn play_with(script: &Script, mut run: impl FnMut(&Directive) -> Result<String, String>) -> Played {
    let mut outputs = Vec::new();
    for directive in script.directives() {
        // `AssertUnwindSafe` is sound here, because the state is not used after a panic.
        let problem = match panic::catch_unwind(AssertUnwindSafe(|| run(directive))) {
            Ok(Ok(output)) => {
                outputs.push(output);
                continue;
            }
            Ok(Err(problem)) => problem,
            Err(panic) => format!("panic: {}", panic_text(panic.as_ref())),
        };
        return Played { outputs, broken: Some((directive.line, problem)) };
    }
    Played { outputs, broken: None }
}

fn panic_text(panic: &(dyn std::any::Any + Send)) -> &str {
    let text = panic.downcast_ref::<&str>().copied();
    text.or_else(|| panic.downcast_ref::<String>().map(String::as_str)).unwrap_or("(no text)")
}

/// The state that the commands of one scenario file share.
#[derive(Default)]
struct Stage {
    env: Env,
    changer: Changer,
}

impl Stage {
    /// Runs one scenario command. Returns its output, or why it cannot be run.
    fn run(&mut self, directive: &Directive) -> Result<String, String> {
        let result = match directive.command.as_str() {
            "committed" | "vote" => quorum::play(directive),
            "simple" | "enter-joint" | "leave-joint" => self.changer.play(directive),
            _ => match self.run_on_cluster(directive) {
                Ok(()) => Ok(self.env.out.finish(None)),
                Err(Failure::Told(error)) => Ok(self.env.out.finish(Some(&error))),
                Err(broken) => Err(broken),
            },
        };
        result.map_err(|failure| match failure {
            Failure::Told(problem) | Failure::Broken(problem) => problem,
        })
    }

    fn run_on_cluster(&mut self, directive: &Directive) -> Outcome {
        let env = &mut self.env;
        match directive.command.as_str() {
            "_breakpoint" => Ok(()),
            "add-nodes" => env.add_nodes(directive),
            "campaign" => env.campaign(directive),
            "compact" => env.compact(directive),
            "crash" => env.crash(directive),
            "deliver-msgs" => env.deliver_msgs(directive),
            "forget-leader" => env.forget_leader(directive),
            "log-level" => env.log_level(directive),
            "membership" => env.membership(directive),
            "process-append-thread" => env.process_append_threads(directive),
            "process-apply-thread" => env.process_apply_threads(directive),
            "process-ready" => env.process_readies(directive),
            "propose" => env.propose(directive),
            "propose-conf-change" => env.propose_conf_change(directive),
            "raft-log" => env.raft_log(directive),
            "raft-state" => env.raft_state(),
            "read-index" => env.read_index(directive),
            "report-snapshot" => env.report_snapshot(directive),
            "report-unreachable" => env.report_unreachable(directive),
            "restart" => env.restart(directive),
            "send-snapshot" => env.send_snapshot(directive),
            "set-randomized-election-timeout" => env.set_randomized_election_timeout(directive),
            "stabilize" => env.stabilize(directive),
            "status" => env.status(directive),
            "tick-election" => env.tick_election(directive),
            "tick-heartbeat" => env.tick_heartbeat(directive),
            "transfer-leadership" => env.transfer_leadership(directive),
            _ => Err(Failure::told("unknown command")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn played(text: &str) -> Played {
        play(&Script::parse(text).unwrap())
    }

    #[test]
    fn conf_change_quorum_and_node_commands_can_be_mixed_in_one_file() {
        let text = "simple\nv1\n----\n\nvote\n----\n\nadd-nodes 1\n----\n\nraft-log 1\n----\n";
        let expected = [
            "voters=(1)\n1: StateProbe match=0 next=1\n",
            "VoteWon\n",
            "ok\n",
            "log is empty: first index=1, last index=0\n",
        ];
        assert_eq!(
            played(text),
            Played { outputs: expected.map(str::to_owned).into(), broken: None }
        );
    }

    #[test]
    fn invalid_directive_stops_the_file_and_reports_its_line() {
        let played = played("add-nodes 1\n----\n\ncampaign 2\n----\n\nraft-state\n----\n");
        assert_eq!(played.outputs, ["ok\n"]);
        assert_eq!(played.broken, Some((4, "there is no node 2".to_owned())));
    }

    #[test]
    fn panic_in_a_scenario_command_is_caught_and_reported_with_its_line() {
        let script = Script::parse("one\n----\n\ntwo\n----\n\nthree\n----\n").unwrap();
        let played = play_with(&script, |directive| match directive.command.as_str() {
            "two" => panic!("at {}", directive.command),
            _ => Ok("ok\n".to_owned()),
        });
        assert_eq!(played.outputs, ["ok\n"]);
        assert_eq!(played.broken, Some((4, "panic: at two".to_owned())));
    }

    #[test]
    fn expected_errors_are_printed_at_every_log_level() {
        let text = "unheard-of\n----\n\nlog-level none\n----\n\nadd-nodes 1\n----\n\n\
                    raft-state\n----\n\npropose 1 x\n----\n\nlog-level loud\n----\n";
        let expected = [
            "unknown command\n",
            "ok\n",
            "ok\n",
            "ok\n",
            "raft proposal dropped\n",
            "log levels must be either of [DEBUG INFO WARN ERROR FATAL NONE]\n",
        ];
        assert_eq!(played(text).outputs, expected);
    }
}
