using Microsoft.Extensions.Logging;
using RaftKv.Client;
using RaftKv.Etcd.Protocol;
using RaftKv.Node.Http;
using RaftKv.Server;
using Xunit;
using static RaftKv.Scenarios.Etcd.Users.UsersLab;

namespace RaftKv.Scenarios.Etcd.Users;

/// <summary>Strangers can neither read the audit log nor fill it.</summary>
public sealed class AuditLimitTests
{
    [Fact]
    public void Refused_calls_at_both_ports_share_one_limit_and_hide_no_call_of_root() => Run(async lab =>
    {
        await using var eve = await lab.ConnectAsync("eve");
        var add = new AuthRoleAddRequest { Name = "mine" };
        for (var i = 0; i < AuditLog.Burst; i++)
        {
            await lab.Begin(add, "eve").End;
            await Assert.ThrowsAsync<KvRejectedException>(async () => await eve.TransferLeadershipAsync());
        }

        await lab.AsRootAsync(add);
        await lab.Begin(add, "root").End;

        Assert.Equal(AuditLog.Burst, Count(lab, "permission denied"));
        Assert.Equal(2, Count(lab, "as root: RoleAdd 'mine'"));
        await Task.Delay(AuditLog.Interval, lab.Platform.Time);
        await lab.Begin(add, "eve").End;
        Assert.Equal(1, Count(lab, $"{AuditLog.Burst} refused calls were not logged"));
    });

    [Fact]
    public void The_status_page_has_no_line_of_the_audit_log()
    {
        using var events = new RecentEvents();

        Write(events.CreateLogger(AuditLog.Category), "UserAdd 'payroll'");
        Write(events.CreateLogger("RaftKv.Node"), "serves");

        Assert.Equal("serves", Assert.Single(events.All).Text);

        static void Write(ILogger log, string text) =>
            log.Log(LogLevel.Information, default, text, null, (line, _) => line);
    }

    private static int Count(UsersLab lab, string text) =>
        lab.Log.Lines.Count(line => line.Contains(text, StringComparison.Ordinal));
}
