//! A campaign for invented people. Their numbers may exist, so only a simulator may take it.

use zajil_client::Client;
use zajil_contract::batches::{CreateBatch, GetBatch, NewBatch, SealBatch, UploadRecipients};

use crate::failure::{Failure, Outcome};
use crate::pages::numbers::{SIMULATOR, transport_of};
use crate::visit::Visit;

/// At the rate of a new simulated number, enough to watch the bar fill.
const ROWS: usize = 100;

pub(crate) async fn create(visit: &Visit) -> Outcome {
    let (api, number) = (visit.api(), visit.form.text("instance"));
    if transport_of(visit, number).await? != SIMULATOR {
        let text = visit.translate("A sample campaign needs a simulated number.");
        return Err(Failure::field("instance", text));
    }
    let names = [visit.translate("Sara"), visit.translate("Omar")];
    // These numbers are reserved for fiction.
    let rows = (0..ROWS).map(|row| format!("+120255501{row:02},{}\n", names[row % 2]));
    let list = format!("phone,name\n{}", String::from_iter(rows));
    let batch = NewBatch::fields()
        .name(visit.translate("Sample campaign"))
        .instance(number)
        .content(visit.translate("Hi {{name}}, everything is *20% off* this week."))
        .account_rules(false);
    let id = api.get(CreateBatch::call(batch)).await?.batch.id;
    // A repeated request gets the first response again, in which the batch is still open.
    if !api.get(GetBatch::call(id)).await?.batch.sealed {
        api.upload(UploadRecipients::call(id), "text/csv", list.into())
            .await?;
        api.call(SealBatch::call(id)).await?;
    }
    visit.redirect(&format!("/console/campaigns/{id}"))
}
