//! Ties every page to the account in which it was opened.
//!
//! All tabs of a browser share one cookie, so the account is part of the address instead:
//! `/console/a/7/numbers`. Routes, handlers and templates use plain paths, such as
//! `/console/numbers`. This module takes the account out of each request's path, and puts it into
//! each link, form and redirect of the response, so that no page can forget it.

use http::{Method, StatusCode};
use zajil_contract::users::{GetSignedIn, SignedIn};

use crate::failure::Failure;
use crate::visit::Visit;

const ROOT: &str = "/console/";
const ACCOUNT_ROOT: &str = "/console/a/";

/// The first segments of paths that already name an account, or that belong to none.
const UNSCOPED: [&str; 5] = ["a", "assets", "login", "logout", "preferences"];

/// The attributes whose value a browser or one of our scripts requests.
const ADDRESS_ATTRIBUTES: [&str; 5] = ["href", "src", "action", "data-refresh", "data-next"];

/// Returns the account that a path names, and the plain path.
pub(crate) fn split(path: &str) -> (Option<u64>, String) {
    let scoped = path.strip_prefix(ACCOUNT_ROOT).and_then(|rest| {
        let (account, page) = rest.split_once('/').unwrap_or((rest, ""));
        Some((Some(account.parse().ok()?), format!("{ROOT}{page}")))
    });
    scoped.unwrap_or_else(|| (None, path.to_owned()))
}

/// Returns the address of a page in an account.
pub(crate) fn address(account: Option<u64>, target: &str) -> String {
    match account.zip(account_page(target)) {
        Some((account, page)) => format!("{ACCOUNT_ROOT}{account}/{page}"),
        None => target.to_owned(),
    }
}

/// Puts the account into every address of a page. Texts and values have their quotation marks
/// escaped, so nothing that a person has written can look like an attribute.
pub(crate) fn html(account: Option<u64>, html: &str) -> String {
    let mut scoped = String::with_capacity(html.len());
    let mut is_address = false;
    for piece in html.split_inclusive('"') {
        if is_address {
            scoped.push_str(&address(account, piece));
        } else {
            scoped.push_str(piece);
        }
        let before_value = piece.strip_suffix("=\"").unwrap_or_default();
        is_address = ADDRESS_ATTRIBUTES
            .iter()
            .any(|name| before_value.ends_with(name));
    }
    scoped
}

impl Visit {
    /// Reads the session, and refuses a user who cannot act in the account of the page.
    pub(crate) async fn authenticate(&mut self) -> Result<(), Failure> {
        match self.read_session().await {
            Ok(session) if self.fits(&session) => {
                self.session = Some(session);
                return Ok(());
            }
            Err(failure) if failure.status != StatusCode::NOT_FOUND => return Err(failure),
            _ => {}
        }
        // The menu around the refusal is that of the user's own account.
        self.account = None;
        let session = self.read_session().await?;
        self.account = Some(session.account_id);
        self.session = Some(session);
        Err(Failure::forbidden("other_account".into()))
    }

    /// Where to send a browser that opens a plain path, such as a bookmark.
    pub(crate) fn address_in_own_account(&self) -> Option<String> {
        let session = self.session.as_ref()?;
        let opens_page =
            self.head.method == Method::GET && self.header("accept").contains("text/html");
        (self.account.is_none() && opens_page)
            .then(|| address(Some(session.account_id), self.page()))
    }

    /// The operator's token has no user, so it does not work as a cookie.
    async fn read_session(&self) -> Result<SignedIn, Failure> {
        self.token().ok_or_else(Failure::signed_out)?;
        let session = self.get(GetSignedIn::call()).await?;
        session.user.as_ref().ok_or_else(Failure::signed_out)?;
        Ok(session)
    }

    /// A plain path means the user's own account. For a form of somebody who works in many
    /// accounts, that would be a guess.
    fn fits(&self, session: &SignedIn) -> bool {
        let is_form = self.head.method == Method::POST && account_page(self.path()).is_some();
        match self.account {
            Some(account) => account == session.account_id,
            None => !(is_form && session.manages_accounts),
        }
    }
}

/// Returns what follows `/console/` in the plain address of a page that belongs to an account.
fn account_page(target: &str) -> Option<&str> {
    let page = target.strip_prefix(ROOT)?;
    let section = page.split(['/', '?', '"']).next()?;
    (!UNSCOPED.contains(&section)).then_some(page)
}
