//! Request bodies for users and sessions.

use utoipa::ToSchema;
use zajil_model::access::Role;
use zajil_model::access::password::MAX_PASSWORD;
use zajil_model::problem::{self, Problem};

use crate::json::JsonValue;
use crate::validate::field;
use crate::validate::typed::{FromValue, request_body};
use crate::validate::values::Text;

/// Maximum length of an email address or a name, as for other names.
const MAX_NAME: usize = 255;

request_body! {
    /// Email address and password of a user.
    #[derive(ToSchema)]
    #[schema(example = json!({ "email": "admin@localhost", "password": "shown by the first start" }))]
    pub struct Credentials {
        /// Email address of the user.
        #[schema(value_type = String)]
        email: Text<1, MAX_NAME>,
        /// Password of the user.
        #[schema(value_type = String)]
        password: Text<1, MAX_PASSWORD>,
    }
}

request_body! {
    /// Your present password, and the next one.
    #[derive(ToSchema)]
    #[schema(example = json!({ "current_password": "the old one", "password": "a long password" }))]
    pub struct PasswordChange {
        /// The password with which you have signed in.
        #[schema(value_type = String)]
        current_password: Text<1, MAX_PASSWORD>,
        /// The new password: 8 to 1,024 characters. One that is easy to guess gets a warning.
        #[schema(value_type = String)]
        password: Text<1, MAX_PASSWORD>,
    }
}

request_body! {
    /// A user to create.
    #[derive(ToSchema)]
    #[schema(example = json!({ "email": "sara@example.com", "password": "a long password", "role": "sender" }))]
    pub struct NewUser {
        /// Email address with which the user signs in.
        #[schema(value_type = String)]
        email: Text<1, MAX_NAME>,
        /// 8 to 1,024 characters. One that is easy to guess gets a warning.
        #[schema(value_type = String)]
        password: Text<1, MAX_PASSWORD>,
        /// Name of the user. Default: the email address.
        #[schema(value_type = Option<String>)]
        name: Option<Text<1, MAX_NAME>>,
        /// What the user may do. Default: `viewer`.
        #[schema(value_type = Option<String>, format = "Role")]
        role: Option<Role>,
    }
}

request_body! {
    /// Fields of a user to change.
    #[derive(ToSchema)]
    #[schema(example = json!({ "role": "viewer" }))]
    pub struct UserChange {
        /// Name of the user.
        #[schema(value_type = Option<String>)]
        name: Option<Text<1, MAX_NAME>>,
        /// Applies from the next request of the user.
        #[schema(value_type = Option<String>, format = "Role")]
        role: Option<Role>,
        /// `true` ends the sessions of the user, and refuses their logins.
        disabled: Option<bool>,
        /// Whether the user may see the cluster. This needs the operator's token. A password that an
        /// admin resets sets it to `false`.
        operator: Option<bool>,
        /// Resets the password, and ends the sessions of the user.
        #[schema(value_type = Option<String>)]
        password: Option<Text<1, MAX_PASSWORD>>,
    }
}

impl FromValue for Role {
    fn from_value(value: JsonValue<'_>) -> Result<Self, Problem> {
        let word = field::any_text(value)?;
        let role = Self::ALL.into_iter().find(|role| role.label() == word);
        role.ok_or_else(|| problem::not_a_choice("admin, sender, viewer"))
    }
}
