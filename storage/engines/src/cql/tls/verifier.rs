//! Verifies the certificates of the database servers as usual, and reports when they expire.

use std::net::Ipv4Addr;
use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls::client::WebPkiServerVerifier;
use tokio_rustls::rustls::client::danger::{
    HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier,
};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{self, CertificateError, DigitallySignedStruct, SignatureScheme};
use zajil_model::time::Timestamp;
use zajil_storage::metrics;

#[derive(Debug)]
pub(super) struct Verifier {
    /// Name that every certificate must have, instead of the address of its server.
    pub(super) name: Option<ServerName<'static>>,
    pub(super) standard: Arc<WebPkiServerVerifier>,
}

impl Verifier {
    /// The TLS library returns the end of a certificate only in the error for an expired one. It
    /// checks the time first, so this works with any issuer, purpose and name.
    pub(super) fn report_end(&self, label: &str, certificate: &CertificateDer<'_>) {
        let any_name = ServerName::from(Ipv4Addr::UNSPECIFIED);
        let too_late = UnixTime::since_unix_epoch(Duration::MAX);
        let verified = self
            .standard
            .verify_server_cert(certificate, &[], &any_name, &[], too_late);
        if let Err(rustls::Error::InvalidCertificate(error)) = verified
            && let CertificateError::ExpiredContext { not_after, .. } = error
        {
            let end = Timestamp::from_seconds(not_after.as_secs().cast_signed());
            metrics::cql_certificate_ends(label.to_owned(), end);
        }
    }
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        certificate: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        address: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, rustls::Error> {
        self.report_end(&address.to_str(), certificate);
        let name = self.name.as_ref().unwrap_or(address);
        self.standard
            .verify_server_cert(certificate, intermediates, name, ocsp, now)
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.standard
            .verify_tls12_signature(message, certificate, signature)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        certificate: &CertificateDer<'_>,
        signature: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, rustls::Error> {
        self.standard
            .verify_tls13_signature(message, certificate, signature)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        self.standard.supported_verify_schemes()
    }
}
