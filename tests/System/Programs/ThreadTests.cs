using System.Diagnostics;
using System.Reflection;
using Mono.Cecil;
using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>The programs in <c>tests/Fixtures/Threads</c> get the verdicts of a real machine.</summary>
public sealed class ThreadTests(SharedWorkers workers) : IClassFixture<SharedWorkers>
{
    private static readonly string _program = SampleRunTests.ProgramOf("tests/Fixtures/Threads");

    [ProgramTheory]
    [InlineData("ThreadMembers")]
    [InlineData("PoolMembers")]
    [InlineData("MonitorMembers")]
    [InlineData("HandleMembers")]
    [InlineData("Initializers")]
    [InlineData("FileMembers")]
    [InlineData("SocketMembers")]
    public async Task Calls_have_the_results_of_the_real_runtime(string calls)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var run = await Process.RunAndCaptureTextAsync("dotnet", [_program, calls, "Print"], deadline.Token);
        Assert.True(run.ExitStatus.ExitCode == 0, run.StandardError);
        var real = run.StandardOutput;

        foreach (var simulated in workers.Trace(Client($"{calls} Print", FaultKinds.Threads), seeds: 12))
        {
            Assert.Null(simulated.Violation);
            Assert.Equal(real.TrimEnd(), string.Join('\n', simulated.Lines(TraceKind.Output)));
        }
    }

    [ProgramTheory]
    [InlineData(typeof(Thread), "ThreadMembers")]
    [InlineData(typeof(ThreadPool), "PoolMembers")]
    [InlineData(typeof(RegisteredWaitHandle), "PoolMembers")]
    [InlineData(typeof(Monitor), "MonitorMembers")]
    [InlineData(typeof(WaitHandle), "HandleMembers")]
    [InlineData(typeof(EventWaitHandle), "HandleMembers")]
    [InlineData(typeof(Semaphore), "HandleMembers")]
    [InlineData(typeof(Mutex), "HandleMembers")]
    public void Each_public_member_is_among_those_calls_or_among_the_limits_in_the_manual(Type type, string calls)
    {
        const BindingFlags Own =
            BindingFlags.Public | BindingFlags.Static | BindingFlags.Instance | BindingFlags.DeclaredOnly;
        var manual = File.ReadAllText(Path.Combine(Repository.Root, "docs/reference/simulated-threads.md"));
        var limits = manual.Split("## Limits")[1];
        using var module = ModuleDefinition.ReadModule(_program);
        var caller = module.GetType($"RaftKv.Threads.{calls}");
        var compared = caller.NestedTypes.Append(caller).SelectMany(each => each.Methods)
            .SelectMany(method => method.Body.Instructions).Select(each => each.Operand).OfType<MethodReference>()
            .Select(method => NameOf(method.DeclaringType.Name, method.Name));

        var others = type.GetMethods(Own)
            .Select(method => NameOf(method.GetBaseDefinition().DeclaringType!.Name, method.Name)).Except(compared);

        Assert.All(others, member => Assert.Contains($"`{member}`", limits, StringComparison.Ordinal));

        static string NameOf(string owner, string method) => $"{owner}.{method.Split('_')[^1]}";
    }

    [ProgramTheory]
    [InlineData("ParallelDepositsAsync", FaultKinds.None)]
    [InlineData("ParallelQuery", FaultKinds.None)]
    [InlineData("MutexInMainAsync", FaultKinds.None)]
    [InlineData("LockAcrossAwaitAsync", FaultKinds.Threads)]
    [InlineData("ReadThenWriteLockAsync", FaultKinds.Threads)]
    [InlineData("DictionaryInterfaceAsync", FaultKinds.Threads)]
    [InlineData("ConditionalArgumentAsync", FaultKinds.Threads)]
    [InlineData("FactoryAsync", FaultKinds.Threads)]
    [InlineData("CacheAsync", FaultKinds.Threads)]
    [InlineData("ChannelAsync", FaultKinds.Threads)]
    [InlineData("AppendsAsync", FaultKinds.Threads)]
    public void A_race_fails_a_seed_that_repeats(string bug, FaultKinds faults)
    {
        var options = Client($"Bugs {bug}", faults);

        var failure = workers.Run(options, Seeds(50)).FirstOrDefault(result => result.Violation is not null);

        Assert.NotNull(failure);
        Assert.Contains("exit code 1;", failure.Violation, StringComparison.Ordinal);
        Assert.Equal(failure.TraceHash, workers.Run(options, failure.Seed).Single().TraceHash);
    }

    [ProgramTheory]
    [InlineData("StampsRows", 6)]
    [InlineData("PollsClock", 2)]
    [InlineData("ComputesUntilCancelled", 4)]
    [InlineData("LongLoopTakesFewThreads", 4)]
    [InlineData("BlockingLoopTakesFewThreads", 2)]
    [InlineData("LoopThatWaitsForTasksTakesFewThreads", 1)]
    [InlineData("LoopGetsItsDegreeOfParallelism", 1)]
    [InlineData("BlockedLoopGrows", 2)]
    [InlineData("BlockedLoopLeavesRoom", 2)]
    [InlineData("NewFilesHaveTheTimeOfTheirHost", 1)]
    [InlineData("ChecksTokenOften", 1)]
    [InlineData("EndsWhilePollingUnderLock", 3)]
    [InlineData("YieldingThreadsLeaveRoom", 1)]
    [InlineData("StarvedPoolGrows", 1)]
    [InlineData("NewThreadHasOwnStatics", 2)]
    [InlineData("JoinedThreadIsGone", 4)]
    [InlineData("AbandonedMutexWakes", 4)]
    [InlineData("ThreadGoesToBackground", 4)]
    [InlineData("SignalsReleaseWaiters", 8)]
    [InlineData("WaitsFollowClock", 12)]
    [InlineData("PortZeroIsFree", 1)]
    [InlineData("LazyFactoryRunsOnceAsync", 12)]
    [InlineData("DropsException", 1)]
    public void A_correct_program_passes_with_and_without_switches(string name, int seedsOfEach)
    {
        var options = Client($"Correct {name}", FaultKinds.Threads | FaultKinds.Clocks);
        var seeds = Seeds(100).GroupBy(seed => options.ScheduleOf(seed).Settings.Faults.SwitchesThreads)
            .SelectMany(alike => alike.Take(seedsOfEach));

        Assert.All(workers.Run(options, seeds), result => Assert.Null(result.Violation));
    }

    [ProgramFact]
    public void The_trace_of_a_race_shows_where_its_thread_was_switched()
    {
        var options = Client("Bugs ConditionalArgumentAsync", FaultKinds.Threads);

        var failure = workers.Trace(options, seeds: 50).First(result => result.Violation is not null);

        var switches = failure.Lines(TraceKind.Switch).ToList();
        Assert.Matches(@"lets others run .*ConditionalArgumentAsync.*Bugs.cs:line \d+", string.Join('\n', switches));
        Assert.Equal(switches.Count, failure.Faults["threadSwitches"]);
        Assert.Equal(failure.TraceHash, workers.Run(options, failure.Seed).Single().TraceHash);
    }

    [ProgramTheory]
    [InlineData("ChecksToken")]
    [InlineData("Logs")]
    [InlineData("SharesLock")]
    public void An_endless_loop_reaches_the_CPU_limit_although_it_pauses(string name)
    {
        var options = Client($"Loops {name}", FaultKinds.None) with { CpuLimit = TimeSpan.FromSeconds(1) };

        var result = workers.Run(options, 1).Single();

        Assert.Equal(SeedVerdict.Undecided, result.Verdict);
        Assert.Matches($"^code on client .* for 1 s.*\n   at RaftKv.Threads.Loops.<?{name}", result.Violation);
    }

    [ProgramTheory]
    [InlineData("RestsBetweenJobs")]
    [InlineData("OutlivesProcess")]
    public void A_loop_passes_if_it_really_waits_or_its_process_ends(string name)
    {
        var options = Client($"Loops {name}", FaultKinds.None) with { CpuLimit = TimeSpan.FromSeconds(1) };

        Assert.Null(workers.Run(options, 1).Single().Violation);
    }

    [ProgramFact]
    public void A_file_that_is_too_large_is_named_as_a_limit_of_the_simulator() => Assert.Matches(
        "does not support files of 2 GiB",
        workers.Run(Client("FileMembers GrowsTo3GiB", FaultKinds.None), 1).Single().Violation);

    [ProgramTheory]
    [InlineData("Converters Serializes")]
    [InlineData("Dynamics ReadsMember")]
    public void A_seed_repeats_although_the_framework_caches_what_its_code_returns(string program)
    {
        var options = Client(program, FaultKinds.Threads);
        var seed = Seeds(100).First(each => options.ScheduleOf(each).Settings.Faults.SwitchesThreads);

        var runs = workers.Run(options, seed, seed).ToArray();

        Assert.Null(runs[0].Violation);
        Assert.Equal(runs[0].TraceHash, runs[1].TraceHash);
    }

    [ProgramTheory]
    [InlineData("TargetsLiveUntilCollect")]
    [InlineData("TargetsLiveUntilYoungCollect")]
    [InlineData("SurvivorLivesUntilNextCollect")]
    [InlineData("DroppedReferencesDoNotPileUp")]
    [InlineData("ReplacedTargetsAreFree")]
    [InlineData("LargeWeakCacheShrinks")]
    public void A_weak_reference_holds_its_target_until_the_program_collects(string name) =>
        Assert.Null(workers.Run(Client($"Garbage {name}", FaultKinds.None), 1).Single().Violation);

    [ProgramFact]
    public void A_seed_with_a_transaction_is_the_same_with_and_without_a_garbage_collection()
    {
        var calm = workers.Run(Client("Garbage Transaction", FaultKinds.None), 1).Single();
        var collected = workers.Run(Client("Garbage TransactionAndGarbage", FaultKinds.None), 1).Single();

        Assert.Null(calm.Violation);
        Assert.Equal(calm.TraceHash, collected.TraceHash);
    }

    [ProgramTheory]
    [InlineData("Deadlock", @"thread 1 waits for a lock that thread 2 holds\n.*Hangs.Transfer.*Hangs.cs:line")]
    [InlineData("GivesUpOnDeadlock", @"waits for a lock that thread \d holds\n.*Hangs.Transfer")]
    [InlineData("Initializer", "thread 2 waits for the static initializer of .*Settings, which thread 1 runs")]
    [InlineData("Semaphore", @"thread 1 waits in SemaphoreSlim.Wait\n.*Hangs.Semaphore")]
    [InlineData("DeadTaskAsync", @"nobody has awaited threw FormatException: .*perhaps.*\n.*DeadTaskAsync")]
    public void A_hang_names_its_cause_and_no_other(string name, string note)
    {
        var violation = workers.Run(Client($"Hangs {name}", FaultKinds.None), 1).Single().Violation;

        Assert.Matches(note, violation);
        Assert.DoesNotMatch("overload|IOException", violation);
    }

    [ProgramTheory]
    [InlineData("LostExceptionAsync", @"^no unhandled exception: .*awaited threw FormatException.*\n.*LostException")]
    [InlineData("LostInLinqAsync", @"^no unhandled exception: .*awaited threw InvalidOperationException")]
    [InlineData("HarmlessExceptionsAsync", "^$")]
    public void Only_an_exception_of_the_own_code_that_nobody_sees_fails_the_seed(string name, string violation) =>
        Assert.Matches(violation, $"{workers.Run(Client($"Hangs {name}", FaultKinds.None), 1).Single().Violation}");

    [ProgramFact]
    public void A_hang_with_traffic_may_be_an_overload() => Assert.Matches(
        "an overload can outlast", workers.Run(Client("Hangs TrafficAsync", FaultKinds.None), 1).Single().Violation);

    private static IEnumerable<ulong> Seeds(ulong count) => Enumerable.Sequence(1UL, count, 1UL);

    private static ProgramOptions Client(string arguments, FaultKinds faults) => new()
    {
        Program = _program,
        Nodes = 1,
        Client = _program,
        ClientArguments = arguments,
        Targets = "client",
        Faults = faults,
        Recovery = TimeSpan.FromMinutes(1),
    };
}
