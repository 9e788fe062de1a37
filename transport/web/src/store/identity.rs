//! The record with the device's own addresses and keys.

use std::sync::Arc;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};
use whatsapp_rust::wacore::libsignal::protocol::{KeyPair, PrivateKey, PublicKey};
use whatsapp_rust::wacore::store::Device;
use whatsapp_rust::wacore::store::device::{DEVICE_PROPS, account_serde};
use whatsapp_rust::wacore::store::error::{Result, StoreError};
use whatsapp_rust::wacore::store::traits::DeviceStore;
use whatsapp_rust::{ClientProfile, Jid};

use super::{Blob, Store, Table};

const IDENTITY: &str = "identity";

#[derive(Serialize, Deserialize)]
struct Identity {
    number: Option<String>,
    hidden_id: Option<String>,
    registration_id: u32,
    noise_key: Keys,
    identity_key: Keys,
    signed_prekey: Keys,
    signed_prekey_id: u32,
    signed_prekey_signature: Blob,
    signed_prekey_rotated_ms: i64,
    pairing_secret: [u8; 32],
    account: Option<Blob>,
    name: String,
    routing: Option<Blob>,
    next_prekey: u32,
    first_prekey_to_upload: u32,
    server_has_prekeys: bool,
    token_salt: Option<Blob>,
    logins: i32,
    uses_hidden_ids: bool,
    hides_read_receipts: bool,
}

#[derive(Serialize, Deserialize)]
struct Keys {
    public: Blob,
    private: Blob,
}

#[async_trait]
impl DeviceStore for Store {
    async fn save(&self, device: &Device) -> Result<()> {
        self.put(Table::Singles, IDENTITY, &Identity::of(device))?;
        self.flush().await
    }

    /// Never `None`: the library would make new keys, and ask for a pairing.
    async fn load(&self) -> Result<Option<Device>> {
        let identity = self.read(Table::Singles, IDENTITY).await?;
        let device = identity.and_then(Identity::into_device);
        device.map(Some).ok_or_else(|| self.damaged(Table::Singles))
    }

    async fn exists(&self) -> Result<bool> {
        Ok(true)
    }

    async fn create(&self) -> Result<i32> {
        Err(StoreError::Validation("only a pairing makes keys".into()))
    }
}

impl Identity {
    fn of(device: &Device) -> Self {
        let account = device.account.as_deref();
        Self {
            number: device.pn.as_ref().map(Jid::to_string),
            hidden_id: device.lid.as_ref().map(Jid::to_string),
            registration_id: device.registration_id,
            noise_key: Keys::of(&device.noise_key),
            identity_key: Keys::of(&device.identity_key),
            signed_prekey: Keys::of(&device.signed_pre_key),
            signed_prekey_id: device.signed_pre_key_id,
            signed_prekey_signature: Blob(device.signed_pre_key_signature.into()),
            signed_prekey_rotated_ms: device.last_signed_pre_key_rotation_ms,
            pairing_secret: device.adv_secret_key,
            account: account.map(account_serde::to_bytes).map(Blob),
            name: device.push_name.clone(),
            routing: device.edge_routing_info.clone().map(Blob),
            next_prekey: device.next_pre_key_id,
            first_prekey_to_upload: device.first_unupload_pre_key_id,
            server_has_prekeys: device.server_has_prekeys,
            token_salt: device.nct_salt.clone().map(Blob),
            logins: device.login_counter,
            uses_hidden_ids: device.lid_migrated,
            hides_read_receipts: device.read_receipts_disabled,
        }
    }

    /// Names every field, so that a new one in the library is a compile error.
    fn into_device(self) -> Option<Device> {
        let account = self
            .account
            .map(|account| account_serde::from_bytes(&account.0));
        Some(Device {
            pn: Some(self.number?.parse().ok()?),
            lid: self.hidden_id.and_then(|id| id.parse().ok()),
            registration_id: self.registration_id,
            noise_key: self.noise_key.pair()?,
            identity_key: self.identity_key.pair()?,
            signed_pre_key: self.signed_prekey.pair()?,
            signed_pre_key_id: self.signed_prekey_id,
            signed_pre_key_signature: self.signed_prekey_signature.0.try_into().ok()?,
            last_signed_pre_key_rotation_ms: self.signed_prekey_rotated_ms,
            adv_secret_key: self.pairing_secret,
            account: account.transpose().ok()?.map(Arc::new),
            push_name: self.name,
            edge_routing_info: self.routing.map(|routing| routing.0),
            next_pre_key_id: self.next_prekey,
            first_unupload_pre_key_id: self.first_prekey_to_upload,
            server_has_prekeys: self.server_has_prekeys,
            nct_salt: self.token_salt.map(|salt| salt.0),
            login_counter: self.logins,
            lid_migrated: self.uses_hidden_ids,
            read_receipts_disabled: self.hides_read_receipts,
            // Without a stored chain, every login checks the server's certificate.
            server_cert_chain: None,
            // The rest belongs to one connection.
            app_version_primary: 0,
            app_version_secondary: 0,
            app_version_tertiary: 0,
            app_version_last_fetched_ms: 0,
            device_props: Arc::new(DEVICE_PROPS.clone()),
            client_profile: ClientProfile::web(),
            props_hash: None,
            nct_salt_sync_seen: false,
        })
    }
}

impl Keys {
    fn of(pair: &KeyPair) -> Self {
        Self {
            public: Blob(pair.public_key.public_key_bytes().to_vec()),
            private: Blob(pair.private_key.serialize().to_vec()),
        }
    }

    fn pair(&self) -> Option<KeyPair> {
        let public = PublicKey::from_djb_public_key_bytes(&self.public.0).ok()?;
        let private = PrivateKey::deserialize(&self.private.0).ok()?;
        Some(KeyPair::new(public, private))
    }
}
