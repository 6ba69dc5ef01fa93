using RaftKv.Sim;
using Xunit;

namespace Samples;

public sealed class LedgerTests
{
    // A payment takes about 1 KB of the log, so the servers take several snapshots.
    internal const string Settings = "--Raft:Id={i} --Raft:DataDirectory=data --Raft:AllowPlaintext=true "
        + "--Raft:Members:1=ledger1:7101 --Raft:Members:2=ledger2:7101 --Raft:Members:3=ledger3:7101 "
        + "--Raft:ListenAddress=0.0.0.0:7101 --Raft:SnapshotEveryEntries=10";

    private const int Servers = 3;

    [Fact]
    public void EachPaymentCountsOnce() => ProgramTest.Of(
            SimService.Of("ledger", "LedgerService.dll").WithCopies(Servers).WithArguments(Settings))
        .Client(Customer.PayAsync)
        .Always("a read has each confirmed payment once", Customer.ReadsOwnPaymentsAsync)
        .Eventually("all servers have all payments", Customer.AllServersAgreeAsync)
        .Sometimes("a payment is retried", static async () => Customer.Retries > 0)
        .Run(firstSeed: 1, lastSeed: 4);

    private static class Customer
    {
        private const int Payments = 60;

        private static readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(2) };
        private static int _confirmed;
        private static int _reads;

        public static int Retries { get; private set; }

        public static async Task PayAsync()
        {
            var requests = 0;
            for (var number = 1; number <= Payments; number++)
            {
                var payment = new Payment($"payment-{number}", "alice", Amount: 10, Memo: new string('x', 1000));
                Account? account;
                // Like a round-robin balancer, the client knows nothing of the leader.
                while ((account = await TryPayAsync(server: (requests++ % Servers) + 1, payment)) is null)
                    Retries++;

                Assert.Equal(new Account(10 * number, number), account);
                _confirmed = number;
            }
        }

        public static async Task<bool> ReadsOwnPaymentsAsync()
        {
            var before = _confirmed;
            var account = await ReadAsync(server: (_reads++ % Servers) + 1);
            return account.Payments >= before && account.Payments <= _confirmed + 1
                && account.Balance == 10 * account.Payments;
        }

        public static async Task<bool> AllServersAgreeAsync()
        {
            var accounts = await Task.WhenAll(Enumerable.Range(1, Servers).Select(ReadAsync));
            return accounts.All(account => account == new Account(10 * Payments, Payments));
        }

        private static async Task<Account> ReadAsync(int server) =>
            (await _http.GetFromJsonAsync<Account>($"http://ledger{server}/accounts/alice"))!;

        private static async Task<Account?> TryPayAsync(int server, Payment payment)
        {
            await Task.Delay(200);
            try
            {
                using var response = await _http.PostAsJsonAsync($"http://ledger{server}/payments", payment);
                return await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<Account>();
            }
            catch (Exception problem) when (problem is HttpRequestException or TaskCanceledException)
            {
                return null;
            }
        }
    }
}
