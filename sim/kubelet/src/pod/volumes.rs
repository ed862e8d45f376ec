//! Prepares the volumes of a pod, and writes the files of those that show objects of the API.

use super::{Context, Pod};
use crate::object::Object;
use firedrill_binary::orchestration::VolumeFile;
use serde_json::Value;

/// The key of the pod's `/dev/shm` among its volumes. No volume of a manifest can have this name.
pub(super) const SHARED_MEMORY: &str = "/dev/shm";
/// The kinds of volumes whose files the kubelet writes. Containers can only read them.
const PROJECTED: [&str; 4] = ["configMap", "secret", "downwardAPI", "projected"];

pub(super) fn is_read_only(volume: &Value) -> bool {
    PROJECTED.iter().any(|kind| volume.get(kind).is_some())
        || volume["persistentVolumeClaim"]["readOnly"] == true
}

impl Pod {
    /// Succeeds once the volumes of all claims are on the pod's node.
    pub(super) fn attach_claims(
        &mut self,
        Context { runtime, common, .. }: &mut Context<'_>,
    ) -> Result<(), String> {
        let mut result = Ok(());
        for volume in self.object["spec"]["volumes"].items() {
            let (name, named) = (
                volume["name"].text(),
                volume["persistentVolumeClaim"]["claimName"].as_str().map(str::to_owned),
            );
            let Some(claim) =
                named.or(volume.get("ephemeral").map(|_| format!("{}-{name}", self.object.name())))
            else {
                continue;
            };
            match common.storage.attach(*runtime, &common.settings, &self.object, &claim) {
                Ok(attached) => _ = self.volumes.insert(name.to_owned(), (attached, Vec::new())),
                Err(why) => result = Err(why),
            }
        }
        result
    }

    pub(super) fn write_volumes(&mut self, context: &mut Context<'_>) -> Result<(), String> {
        let (pod, node) = (self.object.clone(), self.containers[0].node);
        let group = pod["spec"]["securityContext"]["fsGroup"].as_u64().map(|group| group as u32);
        let shared_memory = serde_json::json!({ "name": SHARED_MEMORY, "emptyDir": { "medium": "Memory" } });
        for volume in pod["spec"]["volumes"].items().iter().chain([&shared_memory]) {
            let (name, projection) =
                (volume["name"].text(), PROJECTED.iter().find_map(|kind| volume.get(kind)));
            let is_in_memory = projection.is_some() || volume["emptyDir"]["medium"] == "Memory";
            let mut files = Vec::new();
            for source in volume["projected"]["sources"].items().iter().chain([volume]) {
                files.extend(self.files_of(
                    source,
                    projection.map_or(&Value::Null, |it| &it["defaultMode"]),
                    context,
                )?);
            }
            // `SetVolumeOwnership` in `pkg/volume/volume_linux.go` lets the group read these files, and write to other volumes.
            files.iter_mut().filter(|_| group.is_some()).for_each(|(.., mode)| *mode |= 0o440);
            let (own_name, mode_and_group) = match volume["hostPath"]["path"].as_str() {
                Some(path) => (format!("{}:{path}", context.machine.name), (0o755, 0)),
                None => {
                    // A folder of the node is open to all, but a new file system belongs to root.
                    let is_disk = !is_in_memory
                        && volume.get("emptyDir").is_none()
                        && context.common.settings.attach_time.is_some();
                    let (mode, boot) = (
                        if is_disk { 0o755 } else { 0o777 },
                        if is_in_memory { context.machine.power_losses } else { 0 },
                    );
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
        source: &Value,
        usual_mode: &Value,
        context: &Context<'_>,
    ) -> Result<Vec<VolumeFile>, String> {
        let mode = |item: &Value| item["mode"].as_u64().or(usual_mode.as_u64()).unwrap_or(0o644) as u32;
        let file = |item: &Value, bytes: Vec<u8>| (item["path"].text().to_owned(), bytes, mode(item));
        let downward = source["downwardAPI"]["items"].items().iter();
        let mut files: Vec<VolumeFile> =
            downward.map(|item| file(item, self.downward(item, &Value::Null, context).into())).collect();
        if let Some(token) = source.get("serviceAccountToken") {
            files.push(file(token, self.sources.token(&self.object, token)?));
        }
        for (kind, key) in [("ConfigMap", "configMap"), ("Secret", "secret")] {
            let Some(reference) = source.get(key) else { continue };
            if reference["items"].items().is_empty() {
                files.extend(
                    self.sources
                        .data(kind, reference)?
                        .into_iter()
                        .map(|(key, bytes)| (key, bytes, mode(&Value::Null))),
                );
            }
            for item in reference["items"].items() {
                files.extend(
                    self.sources.value(kind, reference, item["key"].text())?.map(|bytes| file(item, bytes)),
                );
            }
        }
        Ok(files)
    }
}
