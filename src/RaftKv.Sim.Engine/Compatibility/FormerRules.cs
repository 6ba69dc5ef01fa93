using System.Text.Json.Nodes;
using RaftKv.Sim.Programs;

namespace RaftKv.Sim.Compatibility;

/// <summary>Lets the programs of a saved schedule run under the rules of the release that saved it.</summary>
internal static class FormerRules
{
    private static readonly (Func<ProgramOptions, bool> Applies, Func<Behaviours, Behaviours> Change)[] _table =
    [
        // The format raftkv-schedule-1
        (saved => saved.HasFirstRules, later => later with
        {
            HidesRealMachine = false,
            IsolatesFramework = false,
            HasPrivateLoopback = false,
            SwitchesAtCollections = false,
            HasMildClocks = false,
            AimsFaultsAtMessages = false,
        }),
        // Up to 0.2.0
        (saved => !saved.HasThirdRules, later => later with
        {
            HasLinuxTcp = false,
            StallsMessages = false,
            SplitsPostgresRequests = false,
            HasPostgresFidelity = false,
            HasAtomicRedis = false,
            ShufflesListings = false,
            ExcusesOutages = false,
        }),
        // Up to 0.5.0
        (saved => !saved.HasFourthRules, later => later with
        {
            HasCallbacksPerProcess = false,
            JudgesGenericHost = false,
        }),
        // Up to 0.6.0
        (saved => !saved.JudgesFailedStarts, later => later with
        {
            JudgesFailedStarts = false,
        }),
        // Up to 0.8.0
        (saved => !saved.HasFifthRules, later => later with
        {
            ProcessorCount = 1,
            MainHasOwnThread = false,
            ThreadsHaveIdentity = false,
            LimitsPool = false,
            SwitchesAtPlaces = false,
            ChargesBursts = false,
            WaitsFollowHostClock = false,
            HandsOverSignals = false,
            AwaitsInitializers = false,
            HoldsWeakTargets = false,
            HasIdentifiersPerProcess = false,
        }),
    ];

    /// <summary>Returns the behaviours for which the flags of a schedule stand.</summary>
    public static Behaviours BehavioursOf(ProgramOptions saved) =>
        _table.Where(row => row.Applies(saved)).Aggregate(new Behaviours(), (later, row) => row.Change(later));

    /// <summary>Adds the options that a release did not have yet, each with the value that held in it.</summary>
    public static void AddTo(JsonObject programs)
    {
        programs.TryAdd("hasThirdRules", false);
        programs.TryAdd("hasFourthRules", false);
        programs.TryAdd("hasFifthRules", false);
        programs.TryAdd("judgesFailedStarts", false);
        programs.TryAdd("recovery", "00:01:00");
    }
}
