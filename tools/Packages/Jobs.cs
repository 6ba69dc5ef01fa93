using System.Threading.Channels;
using Hangfire;
using MassTransit;
using Quartz;

namespace RaftKv.Packages;

public static class Jobs
{
    private static readonly Channel<string> _done = Channel.CreateUnbounded<string>();

    public static Task FinishAsync(string text) => _done.Writer.WriteAsync(text).AsTask();

    public static Task<string> HangfireAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.Services.AddHangfire(config => config.UseInMemoryStorage()).AddHangfireServer();
        var app = builder.Build();
        app.MapGet("/", (IBackgroundJobClient jobs) =>
        {
            jobs.Enqueue(() => FinishAsync(MockApi.Word));
            return _done.Reader.ReadAsync();
        });
        return app.VisitAsync();
    }

    public static Task<string> MassTransitAsync()
    {
        var builder = WebApplication.CreateBuilder();
        builder.Services.Configure<MassTransitHostOptions>(options => options.WaitUntilStarted = true);
        builder.Services.AddMassTransit(bus =>
        {
            bus.DisableUsageTelemetry();
            bus.AddConsumer<Worker>();
            bus.UsingRabbitMq((context, rabbit) =>
            {
                rabbit.Host(new Uri(builder.Configuration.GetConnectionString("bus")!));
                rabbit.ConfigureEndpoints(context);
            });
        });
        var app = builder.Build();
        app.MapGet("/", async (IBus bus) =>
        {
            await bus.Publish(new Order { Item = MockApi.Word });
            return await _done.Reader.ReadAsync();
        });
        return app.VisitAsync();
    }

    public static async Task<string> QuartzAsync()
    {
        var scheduler = await QuartzSchedulerBuilder.Create(_ => { }).BuildScheduler();
        await scheduler.Start();
        var job = JobBuilder.Create<Worker>().WithIdentity(MockApi.Word).Build();
        await scheduler.ScheduleJob(job, TriggerBuilder.Create().WithCronSchedule("0/10 * * * * ?").Build());
        var text = await _done.Reader.ReadAsync();
        await scheduler.Shutdown();
        return text;
    }

    public sealed class Worker : IJob, IConsumer<Order>
    {
        public async ValueTask Execute(IJobExecutionContext context, CancellationToken cancellationToken) =>
            await FinishAsync(context.JobDetail.Key.Name);

        public Task Consume(ConsumeContext<Order> context) => FinishAsync(context.Message.Item);
    }
}
