//! Route that counts the votes of a poll.

use axum::extract::State;
use serde::Serialize;
use utoipa::ToSchema;
use zajil_actors::inbound;
use zajil_model::inbound::InboundMessage;
use zajil_model::message::Payload;

use super::inbound::InboundSender;
use super::message_views::find;
use crate::api_time::ApiTime;
use crate::auth::{Authorized, ReadGrant};
use crate::envelope::{self, Data, HandlerResult};
use crate::error::ApiError;
use crate::request::PathParam;
use crate::state::ApiState;

/// The present result of a poll.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Votes {
    /// All options, in the order of the poll.
    options: Vec<OptionVotes>,
    /// The latest vote of each person, newest first.
    voters: Vec<Voter>,
}

/// An option of a poll.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct OptionVotes {
    /// Text of the option.
    name: String,
    /// Number of people who have chosen it.
    count: usize,
}

/// The vote of one person.
#[derive(Debug, Serialize, ToSchema)]
pub(crate) struct Voter {
    /// The person who voted.
    sender: InboundSender,
    /// The options that they chose.
    options: Vec<Box<str>>,
    /// Time of the vote.
    #[schema(value_type = String, format = DateTime)]
    voted_at: ApiTime,
}

/// Counts the votes of a poll.
#[utoipa::path(
    get, path = "/{id}/votes", operation_id = "get_message_votes", tag = "Messages",
    params(("id" = u64, Path, description = "The id of the poll")),
    responses((status = 200, body = Data<Votes>, description = "The votes so far."))
)]
pub(crate) async fn get_message_votes(
    State(api): State<ApiState>,
    caller: Authorized<ReadGrant>,
    PathParam(id): PathParam,
) -> HandlerResult {
    let record = find(&api, &caller, &id).await?;
    let Payload::Poll(poll) = &record.message().payload else {
        return Err(ApiError::WrongState("The message is no poll.".into()));
    };
    let votes = inbound::votes(api.engine.rows(), caller.account, record.id()).await?;
    let counted = |name: &String| {
        let chosen = votes.iter().flat_map(|vote| &vote.options);
        let count = chosen.filter(|one| one.as_ref() == name.as_str()).count();
        OptionVotes {
            name: name.clone(),
            count,
        }
    };
    let options = poll.options.iter().map(counted).collect();
    let voter = |vote: InboundMessage| Voter {
        sender: vote.sender.into(),
        options: vote.options,
        voted_at: ApiTime(vote.at),
    };
    let voters = votes.into_iter().map(voter).collect();
    envelope::data(Votes { options, voters }).answer()
}
