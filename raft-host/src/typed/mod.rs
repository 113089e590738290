//! State machines whose commands, results, rejections and state are the application's own Rust
//! types. This module needs the feature `serde`.
//!
//! ```
//! use raftcore_host::typed::{ApplyError, Error, StateMachine};
//! use raftcore_host::{At, Host, Options};
//! use serde::{Deserialize, Serialize};
//!
//! #[derive(Default, Serialize, Deserialize)]
//! struct Account {
//!     balance: i64,
//! }
//!
//! impl StateMachine for Account {
//!     type Command = i64;
//!     type Output = i64;
//!     type Rejection = String;
//!
//!     fn apply(&mut self, amount: i64, _: At) -> Result<i64, ApplyError<String>> {
//!         let balance = self.balance.checked_add(amount).filter(|balance| *balance >= 0);
//!         self.balance = balance.ok_or(ApplyError::Rejected("not possible".to_owned()))?;
//!         Ok(self.balance)
//!     }
//! }
//!
//! # let folder = std::env::temp_dir().join(format!("raftcore-typed-doc-{}", std::process::id()));
//! let host = Host::open(&folder, &Options::new(1, [(1, "127.0.0.1:0")]))?;
//! let account = host.typed_group(1, Account::default())?;
//! assert_eq!(account.propose(&5)?, 5);
//! assert_eq!(account.propose(&-9), Err(Error::Rejected("not possible".to_owned())));
//! assert_eq!(account.read(|account| account.balance)?, 5);
//! host.close();
//! # std::fs::remove_dir_all(&folder)?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! Values are stored as MessagePack, with the names of fields and variants. So fields and variants
//! may be reordered. A later version of the application may add a field that is an `Option` or has
//! `#[serde(default)]`. Such a default must be constant.
//!
//! `propose` refuses a command that does not survive a round trip through encoding and decoding. A
//! member stops if it cannot decode a committed command. Put `#[serde(deny_unknown_fields)]` on
//! command types, so that a member with an older application version stops at an unknown field
//! instead of ignoring it.

mod answer;
mod codec;
mod group;
mod machine;
mod nulls;
mod opening;
mod session;
mod simulation;

pub use answer::{Answer, Error, Proposal, Reading};
pub use group::Group;
pub use machine::{ApplyError, Snapshot, StateMachine};
pub use opening::NewGroup;
pub use session::Session;
