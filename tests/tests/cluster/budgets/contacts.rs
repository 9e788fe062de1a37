//! The budgets of contacts, groups and opt-outs.

use anyhow::Result;
use serde_json::json;
use zajil_tests::http::RequestOptions;
use zajil_tests::load::phone_number;

use super::meter::{Cost, Meter};
use super::{IN_BLOCKS, ITEMS, invalid_list, list};

/// An import reads the opt-out of each person who has one, to learn whether a yes may lift it.
const WITH_OPT_OUT: (u32, Cost) = (
    ITEMS,
    Cost {
        requests: 1.8,
        ..IN_BLOCKS.1
    },
);

/// Leaves [`ITEMS`] contacts in group 1.
pub(super) async fn import(meter: &Meter) -> Result<()> {
    let [first, changed] = ["Jeddah", "Abha"].map(|city| list(0..ITEMS, "City", city));
    for (what, list, count) in [
        ("a new contact", &first, "/added"),
        ("an unchanged contact", &first, "/existing"),
        ("a changed contact", &changed, "/contacts/updated"),
        ("an invalid contact", &invalid_list(), "/refused"),
    ] {
        for operation in ["preview_contact_import", "import_contacts"] {
            let what = format!("{what} in {operation}");
            let importing = meter.upload(operation, "?group_id=1", list);
            let imported = meter.measure(&what, IN_BLOCKS, importing).await?;
            assert_eq!(imported.pointer(count), Some(&json!(ITEMS)), "{what}");
        }
    }
    let exporting = meter.call("export_contacts", "", RequestOptions::empty());
    let file = meter.measure("an exported contact", IN_BLOCKS, exporting);
    assert_eq!(super::rows_of(&file.await?), ITEMS);
    Ok(())
}

pub(super) async fn change_members(meter: &Meter) -> Result<()> {
    let phones = json!({ "phone_numbers": Vec::from_iter((0..ITEMS).map(phone_number)) });
    let filter = json!({ "only": ["City=Abha"] });
    for (operation, body) in [
        ("add_to_contact_group", &phones),
        ("remove_matching_contacts", &filter),
        ("add_matching_contacts", &filter),
        ("remove_from_contact_group", &phones),
        ("add_matching_contacts", &json!({ "group_id": 1 })),
        ("clear_contact_group", &json!({})),
    ] {
        let what = format!("a member in {operation}");
        let changing = meter.post(operation, "2", body.clone());
        let done = meter.measure(&what, IN_BLOCKS, changing).await?;
        assert_eq!(done["changed"], ITEMS, "{what}");
    }

    let name = json!({ "name": "Regulars" });
    meter.post("name_contact_group", "1", name).await?;
    let none = RequestOptions::empty();
    let deleting = meter.call("delete_contact_group", "1?clear=true", none);
    let what = "a member of a deleted group";
    meter.measure(what, IN_BLOCKS, deleting).await?;
    let members = meter.cluster.customer.must_get("/contacts?group_id=1");
    assert_eq!(members.await["total"], 0);
    Ok(())
}

pub(super) async fn opt_out(meter: &Meter) -> Result<()> {
    let strangers = list(10 * ITEMS..11 * ITEMS, "City", "Jeddah");
    let recipients = list(super::campaigns::RECIPIENTS, "City", "Jeddah");
    for (what, list, count) in [
        ("a stranger", &strangers, "added"),
        ("a person who has opted out", &strangers, "existing"),
        ("a former recipient", &recipients, "added"),
    ] {
        for operation in ["preview_suppression_import", "import_suppressions"] {
            let what = format!("{what} in {operation}");
            let importing = meter.upload(operation, "", list);
            let imported = meter.measure(&what, IN_BLOCKS, importing).await?;
            assert_eq!(imported[count], ITEMS, "{what}");
        }
    }
    for (answer, count, budget) in [
        ("no", "declined", IN_BLOCKS),
        ("no", "declined", WITH_OPT_OUT),
        ("yes", "agreed_again", WITH_OPT_OUT),
    ] {
        let what = format!("a contact that says {answer}");
        let list = list(0..ITEMS, "WhatsApp opt-in", answer);
        let importing = meter.upload("import_contacts", "", &list);
        let imported = meter.measure(&what, budget, importing).await?;
        assert_eq!(imported["contacts"][count], ITEMS, "{what}");
    }
    Ok(())
}

pub(super) async fn delete(meter: &Meter) -> Result<()> {
    for (operation, mut body) in [
        ("delete_contact_column", json!({ "column": "City" })),
        ("delete_matching_contacts", json!({ "all": true })),
    ] {
        body["expected"] = json!(ITEMS);
        let what = format!("a contact in {operation}");
        let deleting = meter.post(operation, "", body);
        let done = meter.measure(&what, IN_BLOCKS, deleting).await?;
        assert_eq!(done["changed"], ITEMS, "{what}");
    }
    Ok(())
}
