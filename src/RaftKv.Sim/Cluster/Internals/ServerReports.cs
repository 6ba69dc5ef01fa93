using RaftKv.Consensus;
using RaftKv.Server;

namespace RaftKv.Sim.Cluster;

/// <summary>Checks that a leader at rest no longer tells its operator of any fault.</summary>
internal static class ServerReports
{
    public const string Property = "a healthy cluster reports no fault";

    /// <summary>Says what a leader reports wrongly; null if there is nothing.</summary>
    public static string? ProblemAtRest(KvServer server)
    {
        var status = AdministrationService.StatusOf(server.Node, server.Replica);
        if (status.Role != Role.Leader)
            return null;
        var followers = status.Configuration.Members.Select(member => member.Id).Where(id => id != status.Id);
        var timeout = server.Replica.Raft.Options.ElectionTimeout;
        var reported = status.Followers.Where(each => each.Silence < timeout)
            .Select(each => each with { Silence = TimeSpan.Zero }).OrderBy(each => each.Id);
        // A store that its clients have filled stays full. Full disks get their space back.
        var fullStore = server.Node.Health is { StoresOnFullDisks: 0 } health ? health.WhyStoreIsFull : null;
        var hasFault = status.Faults.Any(fault => fault != fullStore);
        if (hasFault || !reported.SequenceEqual(followers.Select(id => new FollowerStatus(id))))
            return $"{status.Id} reports {string.Join(", ", status.Faults.Concat<object>(status.Followers))}";
        return server.Replica.Raft.Followers.FirstOrDefault(
            each => !each.IsRemoved && each.Condition != NoticeKind.FollowerReplicates) is { } blamed
            ? $"the last that {status.Id} has logged of {blamed.Id} is {blamed.Condition}"
            : null;
    }
}
