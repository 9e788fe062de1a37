//! Changes to the columns of a contact, and to many contacts at once.

use anyhow::Result;
use serde_json::{Value, json};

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
        (422, [23, 25])
    );
    assert_eq!(
        change(format!("change=delete&group_id={all}&all=23")).await,
        (303, [0, 2])
    );
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn list_warns_of_a_condition_that_excludes_nobody() -> Result<()> {
    let shop = Shop::open().await?;
    shop.save(
        "/contacts/import",
        "country=SA\nphone,Tags\n0501110001,vip|new",
    )
    .await;

    for (tag, warns) in [("vip", false), ("vpi", true)] {
        let path = format!("/console/contacts?only=Tags!%3D{tag}");
        let page = shop.admin.get(&path).await.text();

        assert_eq!(page.contains("leaves nobody out"), warns, "{page}");
    }
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn older_form_changes_only_the_edited_columns() -> Result<()> {
    let shop = Shop::open().await?;
    let list = "country=SA\nphone,City,Size,Tier\n0501110001,Abha,M,Gold";
    shop.save("/contacts/import", list).await;
    let path = format!(
        "/contacts/{}",
        shop.read("/contacts").await["data"][0]["id"]
    );
    let page = shop.admin.get(&format!("/console{path}")).await.text();
    let seen = page.split("name=\"seen\" value=\"").skip(1);
    let seen = Vec::from_iter(seen.filter_map(|rest| rest.split('"').next())).join("&seen=");
    shop.save("/contacts/import", &list.replace("Abha", "Hail"))
        .await;

    let cells = "columns.City=Abha&columns.Size=L&columns.Tier=&new_column=Age&new_value=40";
    let form = format!("phone_number=%2B966501110001&seen={seen}&{cells}");
    shop.save(&path, &form).await;

    let expected = json!({ "City": "Hail", "Size": "L", "Age": "40" });
    assert_eq!(shop.read(&path).await["columns"], expected);
    Ok(())
}

#[tokio::test(flavor = "multi_thread")]
async fn column_is_deleted_in_steps_and_its_name_stays_text() -> Result<()> {
    let shop = Shop::open().await?;
    let rows = String::from_iter((0..2_400).map(|row| format!("\n+96650111{row:04},Abha,M")));
    shop.save(
        "/contacts/import",
        &format!("country=SA\nphone,<i>City,Size{rows}"),
    )
    .await;
    let before = shop.page("/contacts/columns").await;

    shop.save("/contacts/columns/delete", "key=1&column=%3Ci%3ECity")
        .await;

    assert!(
        before.contains("City</bdi>") && !before.contains("<i>City"),
        "{before}"
    );
    let after = shop.page("/contacts/columns").await;
    assert!(
        after.contains("<bdi>Size</bdi>") && !after.contains("City"),
        "{after}"
    );
    Ok(())
}
