//! Batches, which send a message to each row of uploaded lists.

mod audience;
mod auto_pause;
mod downloads;
pub mod drafts;
mod hours;
mod languages;
mod left_out;
mod new_batch;
mod preview;
mod requests;
mod responses;
mod results;
mod routes;
mod rules;
mod troubles;

pub use audience::*;
pub use auto_pause::*;
pub use downloads::*;
pub use hours::*;
pub use languages::*;
pub use left_out::*;
pub use new_batch::*;
pub use preview::*;
pub use requests::*;
pub use responses::*;
pub use results::*;
pub use routes::*;
pub use rules::*;
pub use troubles::*;
