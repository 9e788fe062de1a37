//! Changes to many contacts at once.

use anyhow::Result;
use serde_json::Value;

use super::settings::Shop;

#[tokio::test(flavor = "multi_thread")]
async fn selected_contacts_join_leave_and_are_deleted() -> Result<()> {
    let shop = Shop::open().await?;
    let rows = String::from_iter((0..25).map(|row| format!("+9665011100{row:02},Guest {row}\n")));
    shop.save(
        "/contacts/import",
        &format!("new_group=All\nphone,name\n{rows}"),
    )
    .await;
    shop.save("/contacts/groups", "name=Some").await;
    let (groups, contacts) = (
        shop.read("/contact-groups").await,
        shop.read("/contacts").await,
    );
    let (all, some) = (&groups[0]["id"], &groups[1]["id"]);
    let two = format!(
        "id={}&id={}",
        contacts["data"][0]["id"], contacts["data"][1]["id"]
    );
    let change = async |form: String| {
        let response = shop.admin.post("/console/contacts/selected", &form).await;
        let mut groups = shop.read("/contact-groups").await;
        let sizes: [Value; 2] = [0, 1].map(|at| groups[at]["size"].take());
        (
            response.status,
            sizes.map(|size| size.as_u64().unwrap_or_default()),
        )
    };

    assert_eq!(
        change(format!("change=add&target={some}&all=25")).await,
        (303, [25, 25])
    );
    assert_eq!(
        change(format!("change=remove&target={all}&{two}")).await,
        (303, [23, 25])
    );
    assert_eq!(
        change(format!("change=delete&group_id={all}&all=25")).await,
        (409, [23, 25])
    );
    assert_eq!(
        change(format!("change=delete&group_id={all}&all=23")).await,
        (303, [0, 2])
    );
    Ok(())
}
