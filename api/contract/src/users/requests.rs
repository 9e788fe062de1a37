//! Request bodies for users and sessions.

use zajil_model::access::Role;
use zajil_model::access::password::MAX_PASSWORD;

use crate::validate::request_body;
use crate::validate::values::{Text, choice};
use crate::words;

/// Maximum length of an email address or a name, as for other names.
const MAX_NAME: usize = 255;

/// Maximum length of a subject, by the standard of OpenID Connect.
const MAX_SUBJECT: usize = 255;

request_body! {
    /// Email address and password of a user.
    #[schema(example = json!({ "email": "admin@localhost", "password": "shown by the first start" }))]
    pub struct Credentials {
        /// Email address of the user.
        email: Text<1, MAX_NAME>,
        /// Password of the user.
        password: Text<1, MAX_PASSWORD>,
    }
}

request_body! {
    /// Your present password, and the next one.
    #[schema(example = json!({ "current_password": "the old one", "password": "a long password" }))]
    pub struct PasswordChange {
        /// The password with which you have signed in.
        current_password: Text<1, MAX_PASSWORD>,
        /// The new password: 8 to 1,024 characters. One that is easy to guess is refused.
        password: Text<1, MAX_PASSWORD>,
    }
}

request_body! {
    /// A user to create.
    #[schema(example = json!({ "email": "sara@example.com", "password": "a long password", "role": "sender" }))]
    pub struct NewUser {
        /// Email address with which the user signs in.
        email: Text<1, MAX_NAME>,
        /// 8 to 1,024 characters. One that is easy to guess is refused. It is required unless
        /// the installation has single sign-on.
        password: Option<Text<1, MAX_PASSWORD>>,
        /// Name of the user. Default: the email address.
        name: Option<Text<1, MAX_NAME>>,
        /// What the user may do. Default: `viewer`.
        role: Option<Role>,
    }
}

request_body! {
    /// Fields of a user to change.
    #[schema(example = json!({ "role": "viewer" }))]
    pub struct UserChange {
        /// Name of the user.
        name: Option<Text<1, MAX_NAME>>,
        /// Applies from the next request of the user.
        role: Option<Role>,
        /// `true` ends the sessions of the user, and refuses their logins.
        disabled: Option<bool>,
        /// Whether the user may see the cluster. This needs the operator's token. A password that an
        /// admin resets sets it to `false`.
        operator: Option<bool>,
        /// Whether the user has their role in all accounts. This needs the operator's token. It
        /// becomes `false` if an admin resets the user's password, raises their role or enables them.
        manages_accounts: Option<bool>,
        /// Resets the password, and ends the sessions of the user.
        password: Option<Text<1, MAX_PASSWORD>>,
        /// `true` unlinks the user from the sign-in provider, and ends their sessions. The next person
        /// who signs in with the user's verified address is linked. This needs the operator's token.
        unlink: Option<bool>,
        /// Links the user to the person who has this `sub` at the sign-in provider, whatever their
        /// address is. This needs the operator's token, and a user who is not linked.
        sso_subject: Option<Text<1, MAX_SUBJECT>>,
    }
}

choice!(Role, "Role", words::Role::CHOICES);
