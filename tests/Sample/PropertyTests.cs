using System.Net;
using System.Net.Sockets;
using RaftKv.Programs;
using RaftKv.Sim;
using Xunit;

namespace RaftKv.Sample;

/// <summary>Shows the properties Always, Sometimes and Eventually, and how each of them fails.</summary>
public sealed class PropertyTests
{
    // The client and the conditions share static fields. Each seed starts with new ones.
    private static int _highest;
    private static int _failures;

    [ProgramFact]
    public void A_counter_has_all_three_properties() => Counter()
        .Always("the counter never goes back", IsHigherAsync)
        .Sometimes("a request fails", static async () => _failures > 0)
        .Eventually("the counter answers", static async () => await CounterTests.CountAsync() > 0)
        .Run(lastSeed: 10);

    [ProgramFact]
    public void Always_fails_even_if_the_condition_becomes_true_again() => Fails(
        "seed 1 failed: not in the teens: the condition is false",
        Counter().Always("not in the teens", static async () => _highest is < 13 or > 19));

    [ProgramFact]
    public void A_condition_can_say_what_it_saw() => Fails(
        "seed 1 failed: small: the condition is false: the counter is at 1",
        Counter().Always("small", static async () => (_highest < 10, $"the counter is at {_highest}")));

    [ProgramFact]
    public void A_handler_plays_an_outside_API_and_its_exception_fails_the_seed() => Fails(
        "seed 1 failed: the handler of api.example.com succeeds: GET https://api.example.com/rates throws",
        Counter()
            .Client(static async () =>
            {
                using var http = new HttpClient();
                await http.GetAsync(new Uri("https://api.example.com/rates"));
            })
            .WithHttpApi("api.example.com", static _ => throw new InvalidOperationException()));

    [ProgramFact]
    public void Always_fails_if_the_condition_never_has_a_result() => Fails(
        "seed 1 failed: answers: 600 s after everything was repaired, the condition throws TimeoutException",
        Counter().Always("answers", static () => throw new TimeoutException()));

    [ProgramFact]
    public void A_failed_assertion_in_a_condition_fails_the_seed() => Fails(
        "seed 1 failed: asserts: the condition throws SingleException",
        Counter().Sometimes("asserts", static async () => Assert.Single<bool>([])));

    [ProgramFact]
    public void Eventually_fails_if_the_condition_is_true_only_at_the_start() => Fails(
        "seed 1 failed: small: 30 s after everything was repaired, the condition is false",
        Counter().WithRecovery(TimeSpan.FromSeconds(30)).Eventually("small", static async () => _highest < 10));

    [ProgramFact]
    public void Sometimes_fails_if_no_seed_reaches_the_condition() => Fails(
        "negative: the condition was never true in seeds 1 to 2",
        Counter().Sometimes("negative", static async () => _highest < 0));

    [ProgramFact]
    public void A_404_is_an_answer_and_fails_the_seed() => Fails(
        "seed 1 failed: found: the condition throws HttpRequestException",
        Counter().Always("found", static () => throw new HttpRequestException("", null, HttpStatusCode.NotFound)));

    [ProgramFact]
    public void A_client_cannot_skip_its_properties_by_ending_the_process() => Fails(
        "seed 1 failed: the client succeeds: it has called Environment.Exit",
        Counter().Client(static async () => Environment.Exit(0)).Eventually("never", static async () => false));

    private static ProgramTest Counter() =>
        ProgramTest.Of<CounterServer>(nodes: 1).WithArguments("counter {i} {n}").Client(UseCounterAsync);

    private static void Fails(string message, ProgramTest test) => Assert.StartsWith(
        message, Assert.Throws<ProgramTestException>(() => test.With(FaultKinds.None).Run(lastSeed: 2)).Message,
        StringComparison.Ordinal);

    private static async Task<bool> IsHigherAsync()
    {
        // Read the field first, because the client goes on while this request is under way.
        var before = _highest;
        return await CounterTests.CountAsync() > before;
    }

    private static async Task UseCounterAsync()
    {
        for (var i = 0; i < 50; i++)
        {
            try
            {
                _highest = await CounterTests.CountAsync().WaitAsync(TimeSpan.FromSeconds(1));
            }
            catch (Exception problem) when (problem is IOException or SocketException or TimeoutException)
            {
                _failures++;
            }

            await Task.Delay(100);
        }
    }
}
