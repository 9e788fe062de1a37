//! The `error_code` of a refused request, and the HTTP status that belongs to it.

crate::listed_enum! {
    /// Tells a client what kind of mistake it has made, and whether it may repeat the request.
    #[derive(Clone, Copy, Debug, PartialEq, Eq)]
    pub enum ErrorCode {
        IdempotencyInFlight => "idempotency_in_flight",
        IdempotencyMismatch => "idempotency_mismatch",
        InstanceUnavailable => "instance_unavailable",
        Internal => "internal",
        InvalidCredentials => "invalid_credentials",
        InvalidKey => "invalid_key",
        InvalidSignature => "invalid_signature",
        IpNotAllowed => "ip_not_allowed",
        Malformed => "malformed",
        MethodNotAllowed => "method_not_allowed",
        MissingPermission => "missing_permission",
        NoOpenWindow => "no_open_window",
        NotFound => "not_found",
        OutcomeUnknown => "outcome_unknown",
        RateLimited => "rate_limited",
        RecipientSuppressed => "recipient_suppressed",
        RequestTimeout => "request_timeout",
        RowGap => "row_gap",
        TooLarge => "too_large",
        Unavailable => "unavailable",
        UnsupportedByChannel => "unsupported_by_channel",
        UnsupportedMediaType => "unsupported_media_type",
        Validation => "validation",
        WrongState => "wrong_state",
    }
}

impl ErrorCode {
    pub const fn http_status(self) -> u16 {
        match self {
            Self::Malformed => 400,
            Self::InvalidKey | Self::InvalidCredentials => 401,
            Self::MissingPermission
            | Self::IpNotAllowed
            | Self::RecipientSuppressed
            | Self::InvalidSignature => 403,
            Self::NotFound => 404,
            Self::MethodNotAllowed => 405,
            Self::RequestTimeout => 408,
            Self::IdempotencyInFlight
            | Self::InstanceUnavailable
            | Self::RowGap
            | Self::WrongState => 409,
            Self::TooLarge => 413,
            Self::UnsupportedMediaType => 415,
            Self::Validation
            | Self::IdempotencyMismatch
            | Self::UnsupportedByChannel
            | Self::NoOpenWindow => 422,
            Self::RateLimited => 429,
            Self::Internal => 500,
            Self::Unavailable | Self::OutcomeUnknown => 503,
        }
    }
}
