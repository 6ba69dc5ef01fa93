using System.Text.Json;
using RaftKv.Consensus;
using RaftKv.Sim.Cluster;
using RaftKv.Sim.Settings;
using RaftKv.Storage;

namespace RaftKv.Sim.Seeds;

/// <summary>Refuses edited settings with which a run would fail although no server has made a mistake.</summary>
internal static class SettingRanges
{
    /// <summary>A set of servers has one bit for each id, and new members need ids too.</summary>
    private const int MostNodes = 15;

    /// <summary>These are sets of servers, so -1 means all.</summary>
    private static readonly string[] _sets =
        ["PreVoters", "QuorumCheckers", "WithoutLeases", "OlderServers", "UnlikeServers", "ValuesOnDisk"];

    private static readonly string[] _positive =
    [
        "TimeScale", "Nodes", "CallersPerClerk", "Keys", "AttemptTimeout", "MaxValueBytes", "MaxHistoryBytes",
        "ProgressInterval", "RequestTimeout", "Window", "FirstProtocol", "MaxTransactionOperations",
    ];

    /// <returns>The first setting that is out of its range; null if there is none.</returns>
    public static string? ProblemOf(SeedConfiguration settings) => ProblemIn(settings, "settings")
        ?? (settings.Nodes > MostNodes ? $"settings.nodes must be at most {MostNodes}." : RefusalOfServer(settings));

    private static string? ProblemIn(object record, string path)
    {
        foreach (var property in record.GetType().GetProperties().Where(each => each.CanWrite))
        {
            var place = $"{path}.{JsonNamingPolicy.CamelCase.ConvertName(property.Name)}";
            var least = MustBePositive(record, property.Name) ? 1 : 0;
            var problem = property.GetValue(record) switch
            {
                _ when _sets.Contains(property.Name) => null,
                int number => ProblemOf(number, least, place),
                long number => ProblemOf(number, least, place),
                TimeSpan time => ProblemOf(time.Ticks, least, place),
                { } part when IsOfProject(part.GetType()) => ProblemIn(part, place),
                _ => null,
            };
            if (problem is not null)
                return problem;
        }

        return null;
    }

    private static bool MustBePositive(object record, string name) => record switch
    {
        Sizes => name is not (nameof(Sizes.ChunksOfSmallState) or nameof(Sizes.SpilledStates)),
        BottleneckSettings { Place: var place } => name is "Step" or "Writers" or "Connections" or "Deadline"
            || (place == BottleneckPlace.Disks && name == nameof(BottleneckSettings.SlowFlush)),
        WorkloadSettings { Clerks: 0 } => name == nameof(WorkloadSettings.AttemptTimeout),
        _ => _positive.Contains(name) || name == nameof(RaftKv.Etcd.EtcdLimits.WaitingWatchRequests),
    };

    private static bool IsOfProject(Type type) => type.Namespace?.Split('.')[0] == nameof(RaftKv);

    private static string? ProblemOf(long value, int least, string place) =>
        value >= least ? null : $"{place} must {(least > 0 ? "be positive" : "not be negative")}.";

    private static string? RefusalOfServer(SeedConfiguration settings)
    {
        try
        {
            var member = new Member(new NodeId(1), "n1", MemberRole.Voter);
            ServerOptions.Of(settings, member, FirstStart.Refused, memory: null).Validate();
            return null;
        }
        catch (ArgumentException refusal)
        {
            return $"a server refuses its options: {refusal.Message}";
        }
    }
}
