using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using RaftKv.Sim.World;
using RaftKv.SystemTests.Documents;
using Xunit;

namespace RaftKv.SystemTests.Programs;

/// <summary>A <see cref="BugSearch"/> finds each bug of <c>samples/Shop</c>.</summary>
[Trait("Length", "long")]
public sealed class ShopTests(SharedWorkers workers, ITestOutputHelper output) : IClassFixture<SharedWorkers>
{
    private const string ChargedOnce = "no order is charged twice", Charged = "each order is charged";

    private readonly BugSearch _search = new(workers, output);

    private static ProgramOptions Repaired => ShopWith("lock,key,outbox");

    [PostgresFact]
    public void Without_the_lock_an_update_is_lost() =>
        _search.Find(ShopWith("key,outbox"), "^the stock adds up: ", Repaired);

    [PostgresFact]
    public void Without_the_key_a_retry_charges_twice() =>
        _search.Find(ShopWith("lock,outbox"), "^no order is charged twice: ", Repaired);

    [PostgresFact]
    public void Without_the_outbox_a_message_is_lost() =>
        _search.Find(ShopWith("lock,key"), "^each order is charged: ", Repaired);

    [PostgresFact]
    public void The_fixed_shop_passes() => _search.Pass(Repaired, few: 5);

    [PostgresFact]
    public void A_script_fails_with_its_bug_and_passes_after_the_fix()
    {
        var (charge, commit) = ("POST /charges", "COMMIT");
        (ScriptedFault Fault, string Fixes, string? Property)[] scripts =
        [
            (ScriptedFault.LoseAnswer("payments", charge), "lock,outbox", ChargedOnce),
            (ScriptedFault.DelayAnswer(TimeSpan.FromSeconds(5), "payments", charge), "lock,outbox", ChargedOnce),
            (ScriptedFault.CrashAtRequest("billing", "payments", charge).Skip(3), "lock,outbox", ChargedOnce),
            (ScriptedFault.CrashAtAnswer("store", "db", commit).After("INSERT INTO orders"), "lock,key", Charged),
            (ScriptedFault.LoseRequest("db", "INSERT INTO messages").From("store"), "lock,key", Charged),
            (ScriptedFault.LoseRequest("payments", charge), "lock,outbox", null),
        ];

        foreach (var (fault, fixes, property) in scripts)
        {
            var result = RunScript(fault, fixes);
            Assert.Equal(
                (new Expectation($"{fault}", null), property), (result.Expectations.Single(), result.Property));
        }

        Assert.Null(RunScript(scripts[0].Fault, "lock,key,outbox").Violation);
        Assert.Null(RunScript(scripts[3].Fault, "lock,key,outbox").Violation);
    }

    [PostgresFact]
    public void A_script_that_never_strikes_says_what_has_passed_instead() => Assert.Equal(
        "no request has fitted. payments has got these: POST /charges",
        RunScript(ScriptedFault.LoseAnswer("payments", "POST /charge"), "lock").Expectations.Single().Problem);

    [PostgresFact]
    public void A_failure_gets_a_script_that_has_failed_in_the_same_way()
    {
        var shop = ShopWith("lock,outbox") with { Faults = FaultKinds.Connections | FaultKinds.Pauses };
        var failure = workers.Trace(shop, seeds: 30).First(result => result.Property == ChargedOnce);
        var search = new ScriptSearch(shop, (system, seed) => workers.Run(system, seed).Single());

        var lines = search.Describe(failure, mustStop: () => false);

        Assert.Equal("This script has caused the failure in the seeds 1 to 3. Keep it as a test:", lines[0]);
        Assert.Contains(".Once(ScriptedFault.", lines[1], StringComparison.Ordinal);
    }

    private SeedResult RunScript(ScriptedFault fault, string fixes) =>
        workers.Run(ShopWith(fixes) with { Faults = FaultKinds.None, Script = [fault.Script] }, 1).Single();

    private static ProgramOptions ShopWith(string fixes)
    {
        const string Shop = "Samples.Shop";
        var system = new SystemFile(
            Path.Combine(Repository.Root, "samples/Shop/shop.json"), RaftKv.Sim.Commands.RunCommand.Kinds).Read();
        return system.WithPaths(
            path => SampleRunTests.ProgramOf($"samples/Shop/{Path.GetFileNameWithoutExtension(path)}")) with
        {
            Environment = Variables.With(Variables.None, "Fixes", fixes),
            Recovery = TimeSpan.FromMinutes(1),
            ClientMethod = new(Shop, "PlaceOrdersAsync"),
            Properties =
            [
                new(PropertyKind.Always, "the stock adds up", new(Shop, "StockAddsUpAsync")),
                new(PropertyKind.Always, "no order is charged twice", new(Shop, "NoOrderIsChargedTwiceAsync")),
                new(PropertyKind.Eventually, "each order is charged", new(Shop, "EachOrderIsChargedAsync")),
            ],
        };
    }
}
