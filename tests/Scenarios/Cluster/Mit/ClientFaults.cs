namespace RaftKv.Scenarios.Cluster.Mit;

/// <summary>Faults that can cost a client its lock.</summary>
internal static class ClientFaults
{
    /// <summary>
    /// Strikes a client or the servers, and waits until the fault is over. Clocks may stay up to 10 % too fast or slow.
    /// </summary>
    public static void Strike(KvLab lab, KvClient client)
    {
        switch (lab.Random(6))
        {
            case 0:
                for (var server = 0; server < lab.Servers; server++)
                    lab.Network.SetLinks(client.Host.Index, server, isUp: false);
                lab.Sleep(lab.Random(10_000));
                lab.Reach(client);
                break;
            case 1:
                client.Host.Pause();
                lab.Sleep(lab.Random(10_000));
                client.Host.Resume();
                break;
            case 2:
                client.Host.Time.SetRate(90 + lab.Random(21), 100);
                break;
            case 3:
                lab.Hosts[lab.Random(lab.Servers)].Time.SetRate(90 + lab.Random(21), 100);
                break;
            case 4:
                lab.Restart(lab.Random(lab.Servers));
                break;
            default:
                if (Enumerable.Range(0, lab.Servers).FirstOrDefault(lab.Leads, -1) is var leader and >= 0)
                {
                    lab.Network.Disconnect(leader);
                    lab.Sleep(2000);
                    lab.Network.Connect(leader);
                }

                break;
        }
    }
}
