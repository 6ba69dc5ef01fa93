using System.Net;
using static RaftKv.Databases.Sql;

namespace RaftKv.Databases;

/// <summary>One of three copies of the service "web". All of them look that name up at the same moment.</summary>
internal static class Lookups
{
    public static async Task RunAsync()
    {
        var me = Environment.GetEnvironmentVariable("Me");
        for (var i = 0; i < 5; i++)
        {
            Expect(3, (await Dns.GetHostAddressesAsync("web")).Distinct().Count());
            Expect(me, Dns.GetHostName());
        }
    }
}
