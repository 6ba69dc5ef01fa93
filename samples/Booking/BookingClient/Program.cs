using RaftKv.Classes;
using RaftKv.Client;
using Samples;

await using var clerk = RaftKvClient.Connect("127.0.0.1:7001,127.0.0.1:7002,127.0.0.1:7003");
var bookings = new ReplicatedClient<Bookings>(clerk);
try
{
    Console.WriteLine(await bookings.CallAsync(b => b.Book(12, args[0])));
}
catch (CommandRefusedException refusal)
{
    Console.WriteLine(refusal.Message);
}
