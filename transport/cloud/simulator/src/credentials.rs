//! Ids and secrets of the simulated account. They are constant, so that the same command always
//! connects an instance to the simulator.

use std::fs::{self, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Id of the Meta app. The path of the callback ends with it.
pub const APP_ID: &str = "700000000000001";
/// Secret with which callbacks are signed.
pub const APP_SECRET: &str = "simulated-app-secret";
/// Bearer token for all requests.
pub const ACCESS_TOKEN: &str = "simulated-access-token";
/// Token with which a receiver recognizes the request that verifies its callback address.
pub const VERIFY_TOKEN: &str = "simulated-verify-token";
/// Id of the Messaging account, formerly the WhatsApp Business account (WABA).
pub const WABA_ID: &str = "300000000000001";
/// Id of the WhatsApp account, which exists if the setup has `whatsapp_account`.
pub const WHATSAPP_ACCOUNT_ID: &str = "100000000000009";
/// Id of the first phone number. Each further number has the next higher id.
pub const FIRST_PHONE_NUMBER_ID: u64 = 200_000_000_000_001;

/// First display number. Area code 555 is not assigned, so no real person has such a number.
const FIRST_DISPLAY_NUMBER: u64 = 15_550_100_000;

/// Files with the three secrets, for `--secret KEY=@FILE`.
#[derive(Clone, Debug)]
pub struct SecretFiles {
    pub access_token: PathBuf,
    pub app_secret: PathBuf,
    pub verify_token: PathBuf,
}

impl SecretFiles {
    /// Writes the secrets to files in `folder` that only their owner can read.
    ///
    /// # Errors
    /// A file cannot be written, or a file with the same name and another content exists. It may
    /// contain a real secret, so it is not overwritten.
    pub fn write(folder: &Path) -> io::Result<Self> {
        Ok(Self {
            access_token: write(folder.join("access_token"), ACCESS_TOKEN)?,
            app_secret: write(folder.join("app_secret"), APP_SECRET)?,
            verify_token: write(folder.join("verify_token"), VERIFY_TOKEN)?,
        })
    }

    pub fn connect_command(&self) -> String {
        format!(
            "zajil number create NAME --transport cloud --option phone_number_id={FIRST_PHONE_NUMBER_ID} --option waba_id={WABA_ID} \
             --option app_id={APP_ID} --secret access_token=@{} --secret app_secret=@{} \
             --secret verify_token=@{}",
            self.access_token.display(),
            self.app_secret.display(),
            self.verify_token.display(),
        )
    }
}

fn write(path: PathBuf, secret: &str) -> io::Result<PathBuf> {
    let mut options = OpenOptions::new();
    match options.create_new(true).write(true).mode(0o600).open(&path) {
        Ok(mut file) => file.write_all(secret.as_bytes())?,
        Err(error) if error.kind() == io::ErrorKind::AlreadyExists => {
            if fs::read(&path)? != secret.as_bytes() {
                let fault = format!("{} exists and contains another secret", path.display());
                return Err(io::Error::new(error.kind(), fault));
            }
        }
        Err(error) => return Err(error),
    }
    Ok(path)
}

/// Returns the id of the phone number at `index`.
pub fn phone_number_id(index: u32) -> String {
    (FIRST_PHONE_NUMBER_ID + u64::from(index)).to_string()
}

/// Inverse of [`phone_number_id`].
pub(crate) fn phone_number_index(id: &str) -> Option<u32> {
    let id: u64 = id.parse().ok()?;
    u32::try_from(id.checked_sub(FIRST_PHONE_NUMBER_ID)?).ok()
}

/// Returns the phone number at `index`, without a plus.
pub fn display_number(index: u32) -> String {
    (FIRST_DISPLAY_NUMBER + u64::from(index)).to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn files_with_other_secrets_are_not_overwritten() {
        let folder = tempfile::tempdir().unwrap();
        let real = folder.path().join("app_secret");
        fs::write(&real, "real").unwrap();

        let refused = SecretFiles::write(folder.path());

        assert!(refused.is_err());
        assert_eq!(fs::read_to_string(real).unwrap(), "real");
    }

    #[test]
    fn secret_files_can_be_written_again() {
        let folder = tempfile::tempdir().unwrap();

        SecretFiles::write(folder.path()).unwrap();
        let files = SecretFiles::write(folder.path()).unwrap();

        assert_eq!(fs::read_to_string(files.app_secret).unwrap(), APP_SECRET);
    }
}
