//! Prepares the volumes of a pod, and writes the files of those that show objects of the API.

use super::{Context, Pod};
use crate::object::{Object, thousandths};
use crate::view;
use firedrill_binary::orchestration::VolumeFile;
use serde_json::Value;

/// The key of the pod's `/dev/shm` among its volumes. No volume of a manifest can have this name.
pub(super) const SHARED_MEMORY: &str = "/dev/shm";

/// Reads a size. Zero stands for no limit.
fn bytes_of(quantity: &Value) -> Option<u64> {
    thousandths(quantity).map(|it| it / 1_000).filter(|bytes| *bytes > 0)
}

impl Pod {
    /// Succeeds once the volumes of all claims are on the pod's node.
    pub(super) fn attach_claims(
        &mut self,
        Context { runtime, common, .. }: &mut Context<'_>,
    ) -> Result<(), String> {
        let mut result = Ok(());
        for volume in view::Pod(&self.object).volumes() {
            let name = volume.name();
            let named = volume.claim().map(str::to_owned);
            let Some(claim) = named.or(volume.ephemeral().map(|_| format!("{}-{name}", self.object.name())))
            else {
                continue;
            };
            match common.storage.attach(*runtime, &common.settings, &self.object, &claim) {
                Ok(attached) => _ = self.volumes.insert(name.to_owned(), (attached, Vec::new())),
                Err(why) => result = Err(why),
            }
            // The capacity is that of the bound volume, which the provisioner makes as large as the request.
            let claim = common.storage.claims.named(self.object.namespace(), &claim);
            let size = claim.and_then(|claim| bytes_of(&claim["status"]["capacity"]["storage"]));
            self.volume_sizes.extend(size.map(|size| (name.to_owned(), size)));
        }
        result
    }

    pub(super) fn write_volumes(&mut self, context: &mut Context<'_>) -> Result<(), String> {
        let pod = self.object.clone();
        let node = self.containers[0].node;
        let group = view::Pod(&pod).security().volume_group().map(|group| group as u32);
        let shared_memory = serde_json::json!({ "name": SHARED_MEMORY, "emptyDir": { "medium": "Memory" } });
        for volume in view::Pod(&pod).volumes().chain([view::Volume(&shared_memory)]) {
            let name = volume.name();
            let usual_mode = volume.files().and_then(|it| it.default_mode());
            let is_in_memory = volume.files().is_some() || volume.medium() == "Memory";
            // On a disk, `sizeLimit` refuses no write. The kubelet evicts the pod instead.
            if is_in_memory && let Some(size) = bytes_of(volume.size_limit()) {
                self.volume_sizes.insert(name.to_owned(), size);
            }
            let mut files = Vec::new();
            for source in volume.projections().chain([volume.own_projection()]) {
                files.extend(self.files_of(source, usual_mode.unwrap_or(0o644) as u32, context)?);
            }
            // `SetVolumeOwnership` in `pkg/volume/volume_linux.go` lets the group read these files, and write to other volumes.
            if group.is_some() {
                for (.., mode) in &mut files {
                    *mode |= 0o440;
                }
            }
            let (own_name, mode_and_group) = match volume.host_path() {
                Some(path) => (format!("{}:{path}", context.machine.name), (0o755, 0)),
                None => {
                    // A folder of the node is open to all, but a new file system belongs to root.
                    let is_disk = !is_in_memory
                        && volume.empty_dir().is_none()
                        && context.common.settings.attach_time.is_some();
                    let mode = if is_disk { 0o755 } else { 0o777 };
                    let boot = if is_in_memory { context.machine.power_losses } else { 0 };
                    (
                        format!("{}/{boot}/{name}", pod.uid()),
                        group.map_or((mode, 0), |group| (mode | 0o2770, group)),
                    )
                }
            };
            let (stored_as, written) = self.volumes.entry(name.to_owned()).or_insert((own_name, Vec::new()));
            context.runtime.create_volume(node, stored_as, mode_and_group, is_in_memory);
            if *written != files {
                context.runtime.fill_volume(node, stored_as, &files);
                *written = files;
            }
        }
        Ok(())
    }

    /// Returns the files of a volume, or of one source of a projected volume.
    fn files_of(
        &mut self,
        source: view::Projection<'_>,
        usual_mode: u32,
        context: &Context<'_>,
    ) -> Result<Vec<VolumeFile>, String> {
        let file = |item: view::File<'_>, bytes: Vec<u8>| {
            (item.path().to_owned(), bytes, item.mode().map_or(usual_mode, |mode| mode as u32))
        };
        let mut files = Vec::new();
        for item in source.downward_api().into_iter().flat_map(|it| it.items()) {
            files.push(file(
                item,
                self.downward(item.source(), view::Container(&Value::Null), context).into(),
            ));
        }
        if let Some(token) = source.token() {
            files.push(file(token.file(), self.sources.token(&self.object, token)?));
        }
        for (kind, stored) in [("ConfigMap", source.config_map()), ("Secret", source.secret())] {
            let Some((reference, items)) = stored.map(|it| (it.reference(), it.items())) else { continue };
            if items.len() == 0 {
                let data = self.sources.data(kind, reference)?;
                files.extend(data.into_iter().map(|(key, bytes)| (key, bytes, usual_mode)));
            }
            for item in items {
                files.extend(self.sources.value(kind, reference, item.key())?.map(|bytes| file(item, bytes)));
            }
        }
        Ok(files)
    }
}
