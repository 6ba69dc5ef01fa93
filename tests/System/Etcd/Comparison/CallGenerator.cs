using Google.Protobuf;
using RaftKv.Etcd.Protocol;
using RaftKv.Sim.Oracle;

namespace RaftKv.SystemTests.Etcd.Comparison;

/// <summary>The calls of a seed. They depend only on the seed and on the model, never on a server's choices.</summary>
internal static class CallGenerator
{
    /// <summary>An endless sequence. Each call must be made before the next is drawn. Odd seeds have users.</summary>
    public static IEnumerable<GeneratedCall> Calls(int seed, IReadOnlyList<ComparedServer> servers)
    {
        var draw = new FieldValues(new Random(seed));
        var (keys, auth) = (new KeyRequests(draw), new AuthRequests(draw));
        var hasUsers = seed % 2 != 0;
        foreach (var request in hasUsers ? auth.SetUp() : [])
            yield return new GeneratedCall(request);

        while (true)
        {
            // The states drift apart where the servers differ on purpose, so each takes its turn as the guide.
            var state = draw.OneOf(servers).State;
            draw.Keys = state.Keys;
            var kind = draw.Below(1000);
            IEnumerable<IMessage> requests = kind switch
            {
                < 190 => [keys.Range()],
                < 380 => [keys.Put()],
                < 430 => [keys.Delete()],
                < 670 => [keys.Txn()],
                < 680 => [keys.Compact()],
                < 682 => keys.Large(),
                < 760 => [keys.Lease()],
                < 810 => [keys.Watch()],
                < 880 => [keys.Election()],
                _ => [hasUsers ? auth.Next(state.Accounts) : keys.Txn()],
            };

            // While authentication is off, etcd 3.4 gets no call with a token. It should not miss many writes.
            var isOn = servers.Any(server => server.State.Accounts.IsEnabled);
            var user = !hasUsers || draw.Chance(isOn ? 0.04 : kind < 880 ? 0.9 : 1) ? null
                : draw.Chance(kind < 880 ? 0.4 : 0.75) ? Accounts.Root : draw.OneOf(AuthRequests.Users);
            if (user is not null && state.Accounts.IsEnabled && !servers.All(server => server.IsLoggedIn(user))
                && state.Accounts.Users.GetValueOrDefault(user) is { TakesPassword: true, Password: { } password }
                && draw.Chance(0.5))
            {
                yield return new GeneratedCall(new AuthenticateRequest { Name = user, Password = password });
            }

            foreach (var request in requests)
            {
                var transport = draw.Chance(0.7) || request is WatchRequest { CreateRequest: null } ? Transport.Grpc
                    : draw.OneOf(Transport.Json, Transport.JsonWithNumbers);
                yield return new GeneratedCall(request, user, transport);
            }
        }
    }
}
