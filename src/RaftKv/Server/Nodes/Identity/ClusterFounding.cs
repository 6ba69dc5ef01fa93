using RaftKv.Consensus;
using RaftKv.Platform;
using RaftKv.Storage;

namespace RaftKv.Server;

/// <summary>Writes the first configuration of each group to a founder's disk.</summary>
internal static class ClusterFounding
{
    /// <summary>Like <see cref="RaftNode.FoundAsync"/>, but with any number of groups.</summary>
    public static async Task WriteAsync(
        string clusterId, NodeId self, Configuration founders, StorageOptions storage, IDisk disk, int shards,
        int groups)
    {
        var start = FirstStart.Founds(founders);
        var names = await disk.ListAsync();
        if (NewStorage.HasLostLog(names))
            throw MissingStorageException.OfLostLog();
        if (NewStorage.HasData(names))
        {
            using var existing = await NodeStorage.OpenAsync(disk, storage, new(clusterId, self), isNew: true);
            await FoundGroupsAsync(existing);
        }
        else
        {
            await NewStorage.CreateAsync(disk, storage, new(clusterId, self), shards, FoundGroupsAsync);
        }

        async Task FoundGroupsAsync(NodeStorage node)
        {
            for (var group = 0; group < groups; group++)
                (await node.OpenGroupAsync(new GroupId(group), start)).Persister.Dispose();
        }
    }
}
