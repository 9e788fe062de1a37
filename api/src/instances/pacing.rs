//! Route that shows the pacing of an instance, and the check of a new daily cap.

use zajil_contract::instances::{GetPacing, Pacing, PacingFields};
use zajil_contract::validate::ValidationReport;
use zajil_model::problem;

use super::lookup::find;
use crate::auth::Caller;
use crate::call::Call;
use crate::edge::error::Answer;

pub(super) async fn get_pacing(call: &Call<GetPacing>) -> Answer<Pacing> {
    let instance = find(call, &call.id).await?;
    Ok(Pacing::from(&instance.pace))
}

/// Reports a request that removes the daily cap, or asks for more than the operator allows.
pub(super) async fn check_daily_cap(
    caller: &Caller,
    pacing: &PacingFields,
    report: &mut ValidationReport,
) -> Answer<()> {
    let field = "pacing.daily_cap";
    let max = caller.directory().max_daily_cap(caller.account).await?;
    if let (Some(max), Some(asked)) = (max, &pacing.daily_cap)
        && asked.as_ref().is_none_or(|cap| cap.0 > max)
        && !report.has(field)
    {
        report.add_error(field, problem::above_max_daily_cap(max));
    }
    Ok(())
}
