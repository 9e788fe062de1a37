//! The names of commands and options, their synonyms, and names in place of ids.

use std::path::Path;
use std::process::Command;

use clap::Parser;
use serde_json::Value;
use zajil_node::cli::Cli;

use super::process::{Running, result, run, stderr, stdout, zajil};

/// A synonym, and the spelling of the manual.
const SPELLINGS: &str = "\
instance show a = number show a
instance pair a --number +1 = number pair a --phone +1
batch set 1 --name a = campaign update 1 --name a
batch send a.csv --instance a b = campaign send a.csv --number a b
batch send --instance a --from-batch 1:read = campaign send --number a --from-campaign 1:read
batch set 1 --exclude-batch 2:all = campaign update 1 --exclude-campaign 2:all
batch retry 1 --instance a = campaign retry 1 --number a
suppression add +1 = opt-out create +1
suppression remove +1 = opt-out delete +1
contact add +1 = contact create +1
contact set 1 --number +1 = contact update 1 --phone +1
contact remove 1 = contact delete 1
template edit a --number b = template update a --number b
key delete 1 = key revoke 1
number set a --rate 1/s = number update a --rate 1/s
template add a b = template create a b
template list --instance a = template list --number a
template show a --instance b = template show a --number b
template stop-button add a b --instance c = template stop-button create a b --number c
template stop-button remove a b = template stop-button delete a b
message status 1 = message show 1
message send --instance a +1 Hi = message send --number a +1 Hi
message list --instance a --batch 1 = message list --number a --campaign 1
message replies --instance a = message replies --number a
account set --country SA = account update --country SA
user set a --name b = user update a --name b
user remove a = user delete a
key create a --allowed-instances b = key create a --allowed-numbers b
webhook update 1 --instances a = webhook update 1 --numbers a
webhook update 1 --skip-batch-statuses = webhook update 1 --skip-campaign-statuses";

const SARA: &str = "+966501234567";

/// A node with the list `guests.csv`, in which one row is repeated.
pub(crate) struct Shop {
    _node: Running,
    folder: tempfile::TempDir,
}

impl Shop {
    pub(crate) fn start() -> Self {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let list = format!("phone,seat\n{SARA},1\n{SARA},1\n{SARA},2\n");
        std::fs::write(folder.path().join("guests.csv"), list).expect("it is writable");
        Self {
            _node: Running::start(folder.path()),
            folder,
        }
    }

    pub(crate) fn path(&self) -> &Path {
        self.folder.path()
    }

    pub(crate) fn json(&self, line: &str) -> Value {
        result(self.path(), &Vec::from_iter(line.split(' ')))
    }

    pub(crate) fn text(&self, line: &str) -> String {
        zajil(self.path(), &Vec::from_iter(line.split(' ')))
    }

    /// Returns what a command prints on a terminal, which `script` of util-linux provides.
    pub(crate) fn screen(&self, line: &str) -> String {
        let command = format!("'{}' {line}", env!("CARGO_BIN_EXE_zajil"));
        let mut script = Command::new("script");
        script
            .args(["-qec", &command, "/dev/null"])
            .current_dir(self.path());
        let output = script.output().expect("install `script` of util-linux");
        assert!(output.status.success(), "{output:?}");
        stdout(&output).replace('\r', "")
    }

    #[track_caller]
    pub(crate) fn assert_fails(&self, line: &str, code: i32, reason: &str) {
        let output = run(self.path(), &Vec::from_iter(line.split(' ')));
        assert_eq!(output.status.code(), Some(code), "{output:?}");
        assert!(stderr(&output).contains(reason), "{output:?}");
    }

    pub(crate) fn draft(&self, options: &str) -> Value {
        self.json(&format!(
            "campaign send guests.csv --number my-instance --draft {options}"
        ))
    }
}

#[test]
fn synonyms_mean_the_same() {
    let parsed = |line: &str| {
        let cli = Cli::try_parse_from(format!("zajil {line}").split(' '));
        format!("{:?}", cli.unwrap_or_else(|error| panic!("{error}")))
    };

    for pair in SPELLINGS.lines() {
        let (synonym, usual) = pair.split_once(" = ").unwrap();

        assert_eq!(parsed(synonym), parsed(usual));
    }
}

#[test]
fn name_is_an_argument() {
    let shop = Shop::start();

    assert_eq!(shop.json("key create new")["name"], "new");
    assert_eq!(shop.json("user create a@example.com")["name"], "a");
    assert_eq!(shop.json("account create bakery")["name"], "bakery");
    shop.assert_fails("key create", 2, "NAME");
}

#[test]
fn contact_is_found_by_phone_number_or_name() {
    let shop = Shop::start();
    let id = shop.json(&format!("contact create {SARA} --name Sara"))["id"].take();
    shop.json("contact create +966507654321 --name Sarah");

    assert_eq!(shop.json(&format!("contact show {SARA}"))["id"], id);
    assert_eq!(shop.json("contact update Sara --label VIP")["id"], id);
    shop.assert_fails("contact delete +96650123456", 3, "found no contact");
    shop.assert_fails("contact show 0501234567", 2, "country code");
    shop.json("contact update Sarah --name Sara");
    shop.assert_fails("contact delete Sara", 2, "several contacts");
    shop.json(&format!("contact delete {SARA}"));
    shop.assert_fails(&format!("contact show {id}"), 3, "not_found");
}

#[test]
fn campaign_is_found_by_a_unique_name() {
    let shop = Shop::start();
    let id = shop.draft("--content Hi")["id"].take();

    assert_eq!(shop.json("campaign show guests")["id"], id);
    shop.json("message list --campaign guests");
    shop.assert_fails("campaign show guest", 3, "found no campaign");
    shop.draft("--content Hello");
    shop.assert_fails("campaign cancel guests", 2, &id.to_string());
}

#[test]
fn digits_select_a_saved_text_and_names_a_template() {
    let shop = Shop::start();
    let id = shop.json("template create seat Seat:{{seat}}")["id"].take();
    let send = format!("message send --number my-instance {SARA} --template");

    shop.json(&format!("{send} {id} --parameter seat=7"));

    assert_eq!(shop.json("message list")[0]["content"], "Seat:7");
    assert_eq!(shop.draft(&format!("--template {id}"))["taken"], 1);
    shop.assert_fails(&format!("{send} {id} --language ar"), 2, "saved text");
}

#[test]
fn identical_rows_are_skipped_on_request() {
    let shop = Shop::start();
    let keep = "--content {{seat}} --keep-duplicates";

    assert_eq!(shop.draft(keep)["taken"], 3);
    assert_eq!(shop.draft(&format!("{keep} --skip-identical"))["taken"], 2);
}

#[test]
fn service_campaign_ignores_a_marketing_opt_out() {
    let shop = Shop::start();
    shop.json(&format!("opt-out create {SARA} --scope marketing"));
    let send = "campaign send guests.csv --number my-instance --content Hi --dry-run";

    let marketing = shop.json(send);
    let service = shop.json(&format!("{send} --purpose service"));

    assert_eq!(marketing["counts"]["taken"], 0);
    assert_eq!(service["counts"]["taken"], 1);
}

#[test]
fn daily_cap_is_set_kept_and_removed() {
    let shop = Shop::start();
    let update = |options: &str| shop.json(&format!("number update my-instance {options}"));

    update("--daily-cap 500 --time-zone Asia/Riyadh");
    let kept = update("--rate 3/s")["pacing"].take();
    let removed = update("--daily-cap none")["pacing"].take();

    assert_eq!(kept["daily_cap"], 500);
    assert_eq!(removed["daily_cap"], Value::Null);
    assert_eq!(removed["rate"]["count"], 3.0);
    assert_eq!(removed["time_zone"], "Asia/Riyadh");
    shop.assert_fails("number update my-instance", 2, "--daily-cap");
}

#[test]
fn since_limits_the_audit_log() {
    let shop = Shop::start();
    shop.json("key create web");

    let recent = shop.text("audit --since 1h");
    let future = shop.text("audit --since 0s");

    assert!(recent.contains("key.created"), "{recent}");
    assert!(!future.contains("key.created"), "{future}");
    shop.json("message replies --since 1h");
}

#[test]
fn report_explains_why_it_keeps_an_existing_file() {
    let shop = Shop::start();
    shop.draft("--content Hi");

    shop.assert_fails("campaign report guests guests.csv", 1, "another name");
}
