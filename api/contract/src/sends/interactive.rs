//! Requests that send a poll, a list, buttons, a location or contacts.

use crate::sends::options::send_request;
use crate::validate::typed::{FromMember, ListOrEmpty, read_values};
use crate::validate::values::{Scalar, TextOrEmpty, Whole};
use crate::validate::{FieldSchema, ObjectReader, request_body};

send_request! {
    /// A menu from which the recipient chooses a row.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "title": "Choose a Service",
        "description": "Select from our services",
        "button_text": "View Options",
        "sections": [{
            "title": "Customer Services",
            "rows": [
                { "title": "Technical Support", "rowId": "tech_support" },
                { "title": "Sales Inquiry", "rowId": "sales" },
            ],
        }],
    }))]
    #[schema(as = SendList)]
    pub struct ListRequest {
        /// Title above the description.
        #[schema(max_length = 255)]
        title: TextOrEmpty,
        /// Text of the message.
        #[schema(max_length = 1024)]
        description: TextOrEmpty,
        /// Label of the button that opens the menu.
        #[schema(max_length = 20)]
        button_text: TextOrEmpty,
        /// Text at the end of the message.
        #[schema(max_length = 60)]
        footer_text: Option<String>,
        /// Groups of rows.
        #[schema(min_items = 1)]
        sections: ListOrEmpty<ListSection>,
    }
}

request_body! {
    /// A group of rows with a title.
    pub struct ListSection {
        /// Title above the rows.
        title: TextOrEmpty,
        /// Rows to choose from.
        #[schema(min_items = 1)]
        rows: ListOrEmpty<ListRow>,
    }
}

request_body! {
    /// A row that the recipient can choose.
    pub struct ListRow {
        /// Text of the row.
        title: TextOrEmpty,
        /// Text below the title.
        description: Option<String>,
        /// Returned when the recipient chooses the row. Unique in the list.
        #[schema(required)]
        row_id as "rowId": Option<Scalar>,
    }
}

send_request! {
    /// A poll.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "name": "What's your favorite color?",
        "values": ["Red", "Blue", "Green", "Yellow"],
        "selectable_count": 1,
    }))]
    #[schema(as = SendPoll)]
    pub struct PollRequest {
        /// Question of the poll.
        #[schema(max_length = 255, example = "What's your favorite color?")]
        name: TextOrEmpty,
        /// 2 to 12 different options of 1 to 100 characters.
        #[schema(min_items = 2, max_items = 12)]
        values: PollOptions,
        /// Maximum number of options that a person may choose. 0 means any number.
        #[schema(like = Option::<Whole<u8, 0, 255>>::describe(), example = 1)]
        selectable_count: Option<i64>,
    }
}

/// Options of a poll. An invalid one is read as an empty text, so that the others keep their
/// positions in errors.
#[derive(Debug, Default)]
pub struct PollOptions(pub Vec<String>);

impl FromMember for PollOptions {
    fn take(form: &mut ObjectReader<'_, '_>, name: &str) -> Self {
        let options = read_values::<Scalar>(form, name).into_iter().flatten();
        Self(options.map(|option| option.unwrap_or_default().0).collect())
    }

    fn describe() -> FieldSchema {
        String::describe().list()
    }
}

send_request! {
    /// A text message with buttons.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "body": "Did your order arrive?",
        "buttons": [{ "title": "Yes" }, { "title": "No" }],
    }))]
    #[schema(as = SendButtons)]
    pub struct ButtonsRequest {
        /// Text of the message.
        #[schema(max_length = 1024)]
        body: String,
        /// Up to three reply buttons, or one button that opens a web page.
        #[schema(min_items = 1, max_items = 3)]
        buttons: Vec<ButtonBody>,
        /// Text above the message.
        #[schema(max_length = 60)]
        header: Option<String>,
        /// Text below the message.
        #[schema(max_length = 60)]
        footer: Option<String>,
    }
}

request_body! {
    /// A button: with an `id` for replies, or with a `url` that it opens.
    pub struct ButtonBody {
        /// Label of the button.
        #[schema(max_length = 20)]
        title: String,
        /// Returned with the reply. Unique in the message. Default: the `title`.
        #[schema(max_length = 256)]
        id: Option<String>,
        /// URL that the button opens.
        url: Option<String>,
    }
}

send_request! {
    /// A location on the map.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "latitude": 24.7136,
        "longitude": 46.6753,
        "name": "Our shop",
    }))]
    #[schema(as = SendLocation)]
    pub struct LocationRequest {
        /// Degrees north, -90 to 90.
        #[schema(example = 24.7136)]
        latitude: f64,
        /// Degrees east, -180 to 180.
        #[schema(example = 46.6753)]
        longitude: f64,
        /// Name of the place.
        name: Option<String>,
        /// Postal address.
        address: Option<String>,
    }
}

send_request! {
    /// One or more contacts.
    #[schema(example = json!({
        "instance": "my-instance",
        "recipient": "+966501234567",
        "contacts": [{ "name": "Sara", "phone_number": "+966509876543" }],
    }))]
    #[schema(as = SendContact)]
    pub struct ContactRequest {
        /// Contacts that the recipient can save.
        #[schema(min_items = 1)]
        contacts: Vec<ContactBody>,
    }
}

request_body! {
    /// A contact that the recipient can save.
    pub struct ContactBody {
        /// Name of the person.
        name: String,
        /// Phone number in E.164 format.
        #[schema(example = "+966501234567")]
        phone_number: String,
        /// Email address.
        email: Option<String>,
        /// Company.
        organization: Option<String>,
    }
}
