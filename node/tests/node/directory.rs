//! Commands for contacts, suppressions, templates, accounts and users.

use serde_json::json;

use super::process::{Running, result, run, run_with, stderr, zajil};

const SARA: &str = "+966501234567";

#[test]
fn contacts_are_added_changed_and_removed() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |args: &[&str]| result(folder.path(), args);

    let added = result(&["contact", "add", SARA, "--name", "Sara", "--label", "guest"]);
    let id = added["id"].to_string();
    let changed = result(&["contact", "set", &id, "--name", "Sarah", "--group", "7"]);
    let matches = result(&["contact", "list", "--search", "Sarah", "--group", "7"]);
    result(&["contact", "remove", &id]);
    let left = result(&["contact", "list"]);

    assert_eq!(changed["name"], "Sarah", "{changed}");
    assert_eq!(changed["label"], "guest", "{changed}");
    assert_eq!(matches, json!([changed]));
    assert_eq!(left, json!([]));
}

#[test]
fn known_contacts_join_and_leave_a_group() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let contact = |args: &[&str]| result(folder.path(), &[&["contact"], args].concat());
    let file = folder.path().join("regulars.csv");
    std::fs::write(&file, format!("phone,name\n{SARA},Sarah\n")).unwrap();
    let import = [
        "import",
        file.to_str().unwrap(),
        "--group=Regulars",
        "--update-names",
    ];
    let id = contact(&["add", SARA, "--group", "7"])["id"].to_string();
    contact(&["group", "create", "Regulars"]);

    let mut preview = contact(&[&import[..], &["--dry-run"]].concat());

    assert_eq!(preview["contacts"]["renamed"], 1);
    let counts = preview["contacts"].as_object_mut().unwrap();
    assert_eq!(counts.remove("can_get_marketing"), Some(json!(1)));
    assert_eq!(contact(&import), preview);
    assert_eq!(contact(&["group", "list"])[0]["size"], 1);
    assert_eq!(contact(&["group", "remove", "Regulars", SARA])["size"], 0);
    assert_eq!(
        contact(&["group", "add", "Regulars", "--id", &id])["size"],
        1
    );
    assert_eq!(contact(&["group", "clear", "7"])["changed"], 1);
}

#[test]
fn contact_commands_warn_of_a_misspelt_value_once() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let list = format!("phone,Labels\n{SARA},Customers ::: * myContacts\n");
    run_with(folder.path(), &["contact", "import", "-"], list);
    zajil(folder.path(), &["contact", "group", "create", "Others"]);

    for (command, succeeds) in [
        ("list", true),
        ("count", true),
        ("export", true),
        ("group add-matching Others", true),
        ("delete-matching", false),
        ("delete-matching --expect 2", false),
        ("delete-matching --expect 1", true),
    ] {
        let line = format!("contact {command} --only Labels!=Custmers");
        let output = run(folder.path(), &Vec::from_iter(line.split(' ')));

        let warnings = stderr(&output).matches("leaves no row out").count();
        assert_eq!(
            (warnings, output.status.success()),
            (1, succeeds),
            "{line}: {output:?}"
        );
    }
}

#[test]
fn nothing_is_sent_to_recipients_who_opted_out() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let send = ["message", "send", "--instance", "my-instance", SARA, "Hi"];

    let list = format!("{SARA}\n\n+966507654321\n");
    let added = run_with(folder.path(), &["suppression", "add", "-"], list);
    let refused = run(folder.path(), &send);
    let listed = result(folder.path(), &["suppression", "list"]);
    let remove = ["suppression", "remove", " 0501234567", "--country", "SA"];
    zajil(folder.path(), &remove);
    let accepted = run(folder.path(), &send);

    assert!(added.status.success(), "{added:?}");
    assert_eq!(refused.status.code(), Some(4), "{refused:?}");
    assert_eq!(listed.as_array().map(Vec::len), Some(2), "{listed}");
    assert!(accepted.status.success(), "{accepted:?}");
}

#[test]
fn opt_outs_are_imported_and_shown_with_their_person() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let send = ["message", "send", "--instance", "my-instance", SARA, "Hi"];
    zajil(folder.path(), &send);

    let import = ["suppression", "import", "-", "--country", "SA", "--json"];
    let imported = run_with(folder.path(), &import, "phone\n0501234567\n12\n");
    let person = result(folder.path(), &["person", "show", SARA]);

    let counts: serde_json::Value = serde_json::from_slice(&imported.stdout).unwrap();
    assert_eq!(imported.status.code(), Some(1), "one row is refused");
    assert_eq!(
        (&counts["added"], &counts["first_refusals"][0]["line"]),
        (&json!(1), &json!(3))
    );
    assert_eq!(person["opt_outs"][0]["scope"], "all");
    assert_eq!(person["messages"][0]["content"], "Hi");
}

#[test]
fn templates_are_listed_for_batches() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    std::fs::write(
        folder.path().join("list.csv"),
        format!("phone,name\n{SARA},Sara\n"),
    )
    .unwrap();

    let add = ["template", "add", "greeting", "-"];
    let added = run_with(folder.path(), &add, "Hi {{name}}\n");
    let listed = result(folder.path(), &["template", "list"]);
    let id = listed[0]["id"].to_string();
    let options = ["--instance", "my-instance", "--template", &id, "--dry-run"];
    let preview = [&["batch", "send", "list.csv"], &options[..]].concat();
    let preview = result(folder.path(), &preview);

    assert!(added.status.success(), "{added:?}");
    assert_eq!(listed[0]["variables"], json!(["name"]), "{listed}");
    assert_eq!(preview["samples"][0]["text"], "Hi Sara", "{preview}");
    let samples = result(folder.path(), &["template", "list", "--meta"]);
    assert_eq!(samples[0]["name"], "autumn_offer", "{samples}");
}

#[test]
fn account_is_chosen_by_an_arabic_name() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    zajil(folder.path(), &["account", "create", "مخبز"]);
    zajil(
        folder.path(),
        &["number", "create", "bread", "--account", "مخبز"],
    );

    let numbers = zajil(folder.path(), &["number", "list", "--account", "مخبز"]);

    assert!(
        numbers.contains("bread") && !numbers.contains("my-instance"),
        "{numbers}"
    );
}

#[test]
fn accounts_and_users_are_listed() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    zajil(folder.path(), &["account", "create", "cafe"]);
    let email = "sara@example.com";
    let create = ["user", "create", email, "--account", "cafe"];
    zajil(folder.path(), &create);

    let accounts = result(folder.path(), &["account", "list"]);
    let users = zajil(folder.path(), &["user", "list"]);
    let of_cafe = result(folder.path(), &["user", "list", "--account", "cafe"]);

    assert_eq!(accounts[1]["name"], "cafe", "{accounts}");
    assert!(
        users.contains(email) && users.lines().count() == 3,
        "{users}"
    );
    assert_eq!(of_cafe[0]["email"], email, "{of_cafe}");
    assert_eq!(of_cafe.as_array().map(Vec::len), Some(1), "{of_cafe}");
}

#[test]
fn account_named_with_another_id_is_not_guessed() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let result = |args: &[&str]| result(folder.path(), args);
    let cafe = result(&["account", "create", "cafe"])["id"].to_string();
    let namesake = result(&["account", "create", &cafe])["id"].to_string();

    let refused = run(folder.path(), &["account", "suspend", &cafe]);
    let suspended = result(&["account", "suspend", &namesake]);

    let advice = format!("`cafe` for the first, or {namesake} for the second");
    assert!(stderr(&refused).contains(&advice), "{refused:?}");
    assert_eq!(suspended["name"], cafe);
    assert_eq!(result(&["account", "show", "cafe"])["suspended"], false);
}

#[test]
fn client_is_limited_renamed_deleted_and_billed() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let words = |line: &'static str| Vec::from_iter(line.split(' '));
    let result = |line| result(folder.path(), &words(line));

    let manager = result("user update admin@localhost --manages-accounts true");
    result("account create cafe");
    result("account update cafe --max-numbers 2 --max-daily-cap 500");
    result("key create shop --account cafe");
    let key = result("key update shop --limit 7 --account cafe");
    let renamed = result("account rename cafe bakery");
    result("account suspend bakery");
    let unconfirmed = run(folder.path(), &words("account delete bakery"));
    result("account delete bakery --confirm bakery");
    let usage = zajil(folder.path(), &words("account usage --period last_30_days"));

    assert_eq!(manager["manages_accounts"], true);
    assert_eq!(key["rate_limit"], 7);
    assert_eq!(renamed["max_instances"], 2);
    assert_eq!(renamed["max_daily_cap"], 500);
    assert!(
        stderr(&unconfirmed).contains("--confirm"),
        "{unconfirmed:?}"
    );
    let row = Vec::from_iter(usage.lines().last().unwrap().split_whitespace());
    assert!(
        matches!(row[1..3], ["bakery", "deleting" | "deleted"]),
        "{usage}"
    );
}

#[test]
fn hidden_rows_opt_out_but_get_no_message() {
    let folder = tempfile::tempdir().unwrap();
    let _node = Running::start(folder.path());
    let file = concat!(
        env!("CARGO_MANIFEST_DIR"),
        "/../lists/tests/files/40-shown.ods"
    );
    let send = [
        "batch",
        "send",
        file,
        "--instance",
        "my-instance",
        "--content",
        "Hi {{note}}",
    ];

    let sent = run(folder.path(), &[&send[..], &["--no-follow"]].concat());
    let all = result(
        folder.path(),
        &[&send[..], &["--dry-run", "--hidden-rows=include"]].concat(),
    );
    let contacts = result(folder.path(), &["contact", "import", file]);
    let opt_outs = result(folder.path(), &["suppression", "import", file]);

    let warnings = String::from_utf8_lossy(&sent.stderr);
    for words in [
        "left out: 2 (line 3, 6)",
        "the column `note`: 1.",
        "`note` has an error value",
    ] {
        assert!(warnings.contains(words), "{warnings}");
    }
    assert_eq!(all["rows"], 5);
    assert_eq!(
        json!([contacts["added"], contacts["hidden"]]),
        json!([3, 2])
    );
    assert_eq!(
        json!([opt_outs["added"], opt_outs["hidden"]]),
        json!([5, 0])
    );
}
