using System.Net;
using RaftKv.Sim;
using Xunit;

namespace Samples;

/// <summary>Brings transfers into a running ledger. Every second seed rolls the deployment back.</summary>
public sealed class DeploymentTests
{
    private const string ThisBuild = "LedgerService.dll";
    private const string WithTransfers = LedgerTests.Settings + " --Transfers=true";

    private static string PreviousBuild =>
        $"../../../../PreviousLedger/{Path.GetRelativePath("../../..", ".")}/PreviousLedger.dll";

    [Fact]
    public void FirstTheReader() => Deploy(PreviousBuild, nextSettings: LedgerTests.Settings);

    [Fact]
    public void ThenTheWriter() => Deploy(ThisBuild, nextSettings: WithTransfers);

    [Fact]
    public void BothAtOnceFails()
    {
        var failure = Record.Exception(() => Deploy(PreviousBuild, nextSettings: WithTransfers));
        Assert.Contains("the deployment breaks no request", failure?.Message, StringComparison.Ordinal);
    }

    private static void Deploy(string previous, string nextSettings) => ProgramTest.Of(
            SimService.Of("ledger", ThisBuild).WithCopies(3).WithArguments(nextSettings)
                .WithPrevious(previous, rollback: true).WithPreviousArguments(LedgerTests.Settings))
        .Client(Customer.PayAsync)
        .Run(firstSeed: 1, lastSeed: 2);

    private static class Customer
    {
        private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(15) };
        private static int _requests;

        /// <summary>Moves money from Bob to Alice where a server offers that, and pays it in elsewhere.</summary>
        public static async Task PayAsync()
        {
            for (var number = 1; number <= 100; number++)
            {
                var payment = new Payment($"payment-{number}", "alice", Amount: 10);
                var account = await PayAsync(payment with { From = "bob" }) ?? await PayAsync(payment);
                Assert.Equal(new Account(10 * number, number), account);
                await Task.Delay(200);
            }
        }

        /// <returns>The account; <see langword="null"/> if a server does not take such a payment.</returns>
        private static async Task<Account?> PayAsync(Payment payment)
        {
            while (true)
            {
                try
                {
                    var server = (_requests++ % 3) + 1;
                    using var response = await _http.PostAsJsonAsync($"http://ledger{server}/payments", payment);
                    return response.StatusCode == HttpStatusCode.BadRequest
                        ? null
                        : await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Account>();
                }
                catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
                {
                    await Task.Delay(100);
                }
            }
        }
    }
}
