using RaftKv.Rigs;
using RaftKv.Sim;
using RaftKv.Sim.Programs;
using Xunit;
using static RaftKv.SystemTests.Programs.SmallSystems;

namespace RaftKv.SystemTests.Programs;

/// <summary>A <see cref="BugSearch"/> finds each classic bug. <see cref="ShopTests"/> has three more.</summary>
[Collection(nameof(SmallSystemsGroup))]
public sealed class ClassicBugTests(SharedWorkers workers, ITestOutputHelper output)
{
    private const string Property = "the bug does not show";

    private readonly BugSearch _search = new(workers, output);

    [PostgresFact]
    public void A_check_and_an_insert_in_one_statement_race() =>
        Find(SystemOf("CheckThenInsert", Database), @"20 keys have \d\d rows");

    [PostgresFact]
    public void A_slow_reader_leaves_a_stale_entry_in_the_cache() =>
        Find(SystemOf("StaleCache", Database, Redis, Service("cache-reader")), @"item \d+ has its old price");

    [PostgresFact]
    public void A_lease_of_30_seconds_expires_while_its_owner_stalls() => Find(
        SystemOf("ExpiringLock", Database, Service("invoices") with { Copies = 2 }), "two invoices have the number");

    [ProgramFact]
    public void A_crash_cuts_an_answer_off_without_an_error() =>
        Find(SystemOf("CutOffAnswer", Service("reports")), "the answer was '");

    [PostgresFact]
    public void A_message_that_is_acknowledged_before_it_is_handled_gets_lost() =>
        Find(SystemOf("EarlyAck", Database, Bus, Service("shipping")), @"3\d of 40 orders are shipped");

    [ProgramFact]
    public void A_retry_charges_twice_at_an_outside_API()
    {
        // A crash of the service would repeat all orders, so only lost answers may be the cause.
        var system = SystemOf("OutsideApi", Service("checkout")) with
        {
            Apis = [new HttpApi("api.payments.example", Method("OutsideApi", "AnswerAsync"))],
            Faults = FaultKinds.Connections | FaultKinds.Pieces,
        };
        Find(system, @"20 orders have 2\d charges");
    }

    private static ProgramOptions SystemOf(string type, params ServiceOptions[] services) =>
        With(Method(type, "RunAsync"), FaultKinds.All, services) with
        {
            Properties = [new(PropertyKind.Eventually, Property, Method(type, "HoldsAsync")) { TellsValues = true }],
        };

    private void Find(ProgramOptions system, string values)
    {
        var repaired = system with { Environment = Variables.With(Variables.None, "Fixed", "True") };
        // Only notes about the servers and their recovery follow, because no program uses what the simulator lacks.
        const string Notes = @"(\nNote: \S+ has (ended|logged).*)*"
            + @"(\nNote: the wall clock .*)?\nNote: if the system needs longer to recover.*"
            + @"(\nNote: an overload .*)?";
        _search.Find(system, $"^{Property}: .*the condition is false: {values}.*{Notes}$", repaired);
        _search.Pass(repaired, few: 0);
    }
}
