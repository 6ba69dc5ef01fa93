using Microsoft.Extensions.Logging;
using RaftKv.Hosting.Disk;
using RaftKv.Maintenance;
using RaftKv.Platform;
using RaftKv.Startup;
using RaftKv.Storage;

namespace RaftKv.Extensions;

/// <summary>
/// The cluster to which the server of a host belongs, and the listed members that belong to another one. Any thread
/// may read the properties.
/// </summary>
internal sealed partial class OwnCluster(string directory)
{
    private static readonly TimeSpan _surveyInterval = TimeSpan.FromSeconds(10);

    private volatile ClusterLife _life = ReadStored(directory);
    private volatile string? _conflict;

    /// <summary>The identity of the cluster. It is unknown while the server has no data.</summary>
    public ClusterLife Life => _life;

    /// <summary>Names the listed members of another cluster; <see langword="null"/> if none has answered.</summary>
    public string? Conflict => _conflict;

    /// <summary>Takes the identity from the running server. Call it on the server's loop.</summary>
    public void Update(IMemberNode node) =>
        _life = new ClusterLife(node.Node.Founding, node.Node.Incarnation);

    /// <summary>Follows a running server until it stops. Call it on the server's loop.</summary>
    public void Follow(IMemberNode node, IEnumerable<string> members, NodePlatform platform, ILogger log)
    {
        string[] others = [.. members.Where(address => address != node.Options.Address)];
        Update(node);
        node.First.Background.Run(stopping => UpdateAsync(node, platform.Time, stopping));
        node.First.Background.Run(stopping => SurveyAsync(node, others, platform, log, stopping));
    }

    /// <summary>Other services may use the Clerk before its server has read its data.</summary>
    private static ClusterLife ReadStored(string directory)
    {
        try
        {
            var files = new PlainFiles(directory, isReadOnly: true);
            var stored = IncarnationFile.ReadAsync(files).GetAwaiter().GetResult();
            return new ClusterLife(stored.Founding, stored.Incarnation);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The directory is new, or the start of the server reports its problem.
            return new ClusterLife(0, 0);
        }
    }

    [LoggerMessage(14, LogLevel.Warning, "{Conflict}", EventName = "OtherCluster")]
    private static partial void LogConflict(ILogger logger, string conflict);

    private async Task UpdateAsync(IMemberNode node, TimeProvider time, CancellationToken stopping)
    {
        while (_life.Incarnation == 0)
        {
            await Task.Delay(node.Options.Replica.Raft.HeartbeatInterval, time, stopping);
            Update(node);
        }
    }

    private async Task SurveyAsync(
        IMemberNode node, string[] others, NodePlatform platform, ILogger log, CancellationToken stopping)
    {
        await using var calls = new MemberCalls(platform, node.Options);
        while (others.Length > 0)
        {
            var answers = await calls.AskAsync(others);
            var foreign = answers.Where(answer => answer.Status is { } status && _life.IsForeign(status));
            var conflict = Describe([.. foreign.Select(answer => answer.Address)]);
            if (conflict is not null && conflict != _conflict)
                LogConflict(log, conflict);
            _conflict = conflict;
            await Task.Delay(_surveyInterval, platform.Time, stopping);
        }
    }

    private static string? Describe(string[] foreign) => foreign.Length == 0
        ? null
        : $"Members names servers of another cluster, which has its own data: {string.Join(", ", foreign)}. Decide "
            + "which cluster to keep, and replace the servers of the other one, or correct Members";
}
