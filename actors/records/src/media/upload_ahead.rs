//! Uploads a file to the messaging channel before the first message with the file is due.

use zajil_actors_runtime::shard_router::owner_request;
use zajil_model::id::InstanceId;
use zajil_model::message::MediaFile;
use zajil_transport::MediaIds as _;

use super::MediaLibrary;

owner_request!(
    /// Request to upload a file to the channel of an instance. It goes to the node that owns the
    /// instance, because that node also sends the messages. So a message that is due during the
    /// upload waits for it, instead of uploading the file again.
    pub struct UploadAhead {
        pub instance: InstanceId,
        pub file: MediaFile,
    }

    #[number(50)]
    #[retry(Always)]
    async fn execute(self, media: &MediaLibrary) {
        media.upload_ahead(self.instance, self.file);
    }
);

impl MediaLibrary {
    /// Starts the upload of a file, unless the channel has it.
    fn upload_ahead(&self, instance: InstanceId, file: MediaFile) {
        let (library, ports) = (self.clone(), &self.0.ports);
        let upload = async move {
            if library.is_uploading_to(instance).await {
                // The library logs a failure. The first message tries again.
                drop(library.id_of(instance, &file, None).await);
            }
        };
        let upload = ports.stop.clone().run_until_cancelled_owned(upload);
        ports.tasks.spawn(upload);
    }

    /// Whether the channel of an instance stores files. The simulated WhatsApp does not.
    async fn is_uploading_to(&self, instance: InstanceId) -> bool {
        let directory = &self.0.ports.directory;
        let instance = directory.instance_by_id(instance).await;
        instance.ok().flatten().is_some_and(|instance| {
            let channel = directory.channels().get(instance.transport);
            channel.is_some_and(|channel| channel.management().is_some())
        })
    }
}
