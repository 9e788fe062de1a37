//! The questions that columns of consent ask.

use super::{ConsentColumn, Kind, Medium};

crate::listed_enum! {
    /// Two columns ask the same question if they are about the same channel and the same messages,
    /// whatever their names are.
    #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
    pub enum Question {
        WhatsApp => "whatsapp",
        WhatsAppMarketing => "whatsapp_marketing",
        /// The column names no channel, as `Opt-in` and `Do not contact` do.
        Messages => "messages",
        Marketing => "marketing",
        /// A status such as `subscribed` does not say to what, so it answers no other question.
        Status => "status",
        MarketingStatus => "marketing_status",
        /// The no behind an opt-out from an import of version 0.6, which did not record the column.
        Unrecorded => "unrecorded",
        Sms => "sms",
        SmsMarketing => "sms_marketing",
        /// Only a column that the sender has declared asks this.
        EmailMarketing => "email_marketing",
        /// A column that the sender has declared, and that names no channel. It may ask about
        /// anything, so each such column is a question of its own.
        Declared => "question",
        /// A column such as `Want offers?` that the sender has not declared. Each is a question of
        /// its own, and only its no is stored.
        Assumed => "assumed",
        /// A status or tag such as `Blocked`. Each column is a question of its own.
        Mark => "column",
        /// A mark such as `No SMS`, which is no refusal of WhatsApp.
        Tag => "tag",
    }
}

impl Question {
    /// Returns the question that a column asks, if its cell is an answer and not only a mark.
    pub(super) fn of(column: ConsentColumn) -> Self {
        let (for_all, for_marketing) = match column.medium {
            Some(Medium::WhatsApp) => (Self::WhatsApp, Self::WhatsAppMarketing),
            Some(Medium::Sms) => (Self::Sms, Self::SmsMarketing),
            Some(Medium::Email) => (Self::EmailMarketing, Self::EmailMarketing),
            None if column.kind == Kind::Status => (Self::Status, Self::MarketingStatus),
            None => (Self::Messages, Self::Marketing),
        };
        if column.is_for_marketing {
            for_marketing
        } else {
            for_all
        }
    }

    /// Whether a no to this question is an opt-out of marketing.
    pub const fn opts_out(self) -> bool {
        !self.yields_to_whatsapp() && !self.is_mark()
    }

    pub const fn is_mark(self) -> bool {
        matches!(self, Self::Mark | Self::Tag)
    }

    pub(super) const fn names_column(self) -> bool {
        matches!(self, Self::Declared | Self::Assumed) || self.is_mark()
    }

    pub(super) const fn yields_to_whatsapp(self) -> bool {
        self.is_about_other_channel() || matches!(self, Self::Assumed)
    }

    pub const fn is_about_other_channel(self) -> bool {
        matches!(self.medium(), Some(Medium::Sms | Medium::Email))
    }

    pub(super) const fn medium(self) -> Option<Medium> {
        match self {
            Self::WhatsApp | Self::WhatsAppMarketing => Some(Medium::WhatsApp),
            Self::Sms | Self::SmsMarketing => Some(Medium::Sms),
            Self::EmailMarketing => Some(Medium::Email),
            _ => None,
        }
    }

    pub(super) const fn is_for_marketing(self) -> bool {
        !matches!(
            self,
            Self::WhatsApp | Self::Messages | Self::Status | Self::Sms
        )
    }
}
